"""Semantic search with LangChain's Cassandra vector store on Ilion. See docs/develop/vector-search.md.

    pip install langchain-community cassio onnxruntime 'tokenizers>=1' huggingface_hub
    python semantic-search.py "how do I get my money back?" --topic billing

The first run downloads the embedding model (90 MB) from Hugging Face. The rows are in the keyspace `help`.
"""
import argparse

import onnxruntime  # type: ignore[import]
from cassandra.cluster import Cluster
from huggingface_hub import hf_hub_download  # type: ignore[import]
from langchain_community.vectorstores import Cassandra  # type: ignore[import]
from tokenizers import Tokenizer  # type: ignore[import]

MODEL = 'Xenova/all-MiniLM-L6-v2'
ARTICLES = {
    'refund': ('billing', 'We refund a purchase within 30 days, to the card that paid for it.'),
    'invoice': ('billing', 'Invoices are sent by email on the first day of each month.'),
    'password': ('account', 'Reset a forgotten password with the link on the login page.'),
    'closing': ('account', 'Closing your account deletes your data after two weeks.'),
    'tracking': ('shipping', 'The tracking number shows where your parcel is.'),
    'damage': ('shipping', 'If an item arrives broken, send us a photo and we will replace it.'),
}


class MiniLM:
    """Has the methods of LangChain's Embeddings. A text gets the mean of its tokens' vectors, 384 floats."""

    def __init__(self) -> None:
        tokenizer = Tokenizer.from_file(hf_hub_download(MODEL, 'tokenizer.json'))
        tokenizer.padding = None
        self.tokenizer = tokenizer.compile()
        self.model = onnxruntime.InferenceSession(hf_hub_download(MODEL, 'onnx/model.onnx'), providers=['CPUExecutionProvider'])

    def embed_query(self, text: str) -> list[float]:
        tokens = self.tokenizer.encode(text)
        inputs = {'input_ids': [tokens.ids], 'attention_mask': [tokens.attention_mask], 'token_type_ids': [tokens.type_ids]}
        return [float(x) for x in self.model.run(None, inputs)[0][0].mean(axis=0)]

    def embed_documents(self, texts: list[str]) -> list[list[float]]:
        return [self.embed_query(text) for text in texts]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('question')
    parser.add_argument('--topic', choices=sorted({topic for topic, _ in ARTICLES.values()}))
    parser.add_argument('--host', default='127.0.0.1')
    parser.add_argument('--port', type=int, default=9042)
    arguments = parser.parse_args()
    with Cluster([arguments.host], port=arguments.port) as cluster:
        session = cluster.connect()
        session.execute("CREATE KEYSPACE IF NOT EXISTS help"
                        " WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}")
        store = Cassandra(MiniLM(), session, keyspace='help', table_name='articles')  # creates the table and its indexes
        store.add_texts([text for _, text in ARTICLES.values()],
                        [{'topic': topic} for topic, _ in ARTICLES.values()], list(ARTICLES))
        wanted = {'topic': arguments.topic} if arguments.topic else None
        for article, score in store.similarity_search_with_score(arguments.question, k=2, filter=wanted):
            print(f'{score:.2f}  {article.page_content}')


if __name__ == '__main__':
    main()
