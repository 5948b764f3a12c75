/* lexer.re: the tokens of CQL 2 (re2c). */
#include "grammar.h"
#include "proto/cql2/parser.h"

#pragma GCC diagnostic ignored "-Wunused-variable"

enum { SKIPPED = -2 };

/*!re2c
    re2c:define:YYCTYPE = "uint8_t";
    re2c:define:YYCURSOR = p->at;
    re2c:define:YYMARKER = marker;
    re2c:define:YYLIMIT = end;
    re2c:yyfill:enable = 0;
    re2c:eof = 0;

    digit  = [0-9];
    letter = [a-zA-Z];
    hex    = [0-9a-fA-F];
    ident  = letter (letter | digit | "_")*;
    any    = [^];
*/

static int next_token(cql2_parser *p)
{
    const uint8_t *marker = p->at, *end = p->text.p + p->text.n;
    /*!re2c
    [ \t\r\n]+                         { return SKIPPED; }
    ("--" | "//") [^\r\n]*             { return SKIPPED; }
    "/*" ([^*] | "*"+ [^*/])* "*"+ "/" { return SKIPPED; }

    'add' { return TK_ADD; }
    'alter' { return TK_ALTER; }
    'and' { return TK_AND; }
    'apply' { return TK_APPLY; }
    'batch' { return TK_BATCH; }
    'begin' { return TK_BEGIN; }
    'columnfamily' | 'table' { return TK_COLUMNFAMILY; }
    'consistency' { return TK_CONSISTENCY; }
    'count' { return TK_COUNT; }
    'create' { return TK_CREATE; }
    'delete' { return TK_DELETE; }
    'drop' { return TK_DROP; }
    'first' { return TK_FIRST; }
    'from' { return TK_FROM; }
    'in' { return TK_IN; }
    'index' { return TK_INDEX; }
    'insert' { return TK_INSERT; }
    'into' { return TK_INTO; }
    'key' { return TK_KEY; }
    'keyspace' | 'schema' { return TK_KEYSPACE; }
    'limit' { return TK_LIMIT; }
    'on' { return TK_ON; }
    'primary' { return TK_PRIMARY; }
    'reversed' { return TK_REVERSED; }
    'select' { return TK_SELECT; }
    'set' { return TK_SET; }
    'timestamp' { return TK_TIMESTAMP; }
    'truncate' { return TK_TRUNCATE; }
    'ttl' { return TK_TTL; }
    'type' { return TK_TYPE; }
    'update' { return TK_UPDATE; }
    'use' { return TK_USE; }
    'using' { return TK_USING; }
    'values' { return TK_VALUES; }
    'where' { return TK_WHERE; }
    'with' { return TK_WITH; }

    ident                             { return TK_IDENT; }
    ident (":" (ident | digit+))+     { return TK_COMPIDENT; }
    "'" ([^'] | "''")* "'"            { return TK_STRING; }
    "-"? digit+                       { return TK_INTEGER; }
    "-"? digit+ "." digit+            { return TK_FLOAT; }
    hex{8} "-" hex{4} "-" hex{4} "-" hex{4} "-" hex{12} { return TK_UUID; }

    "("  { return TK_LP; }
    ")"  { return TK_RP; }
    ","  { return TK_COMMA; }
    ";"  { return TK_SEMI; }
    "."  { return TK_DOT; }
    ".." { return TK_RANGE; }
    "?"  { return TK_QMARK; }
    "*"  { return TK_STAR; }
    "="  { return TK_EQ; }
    "<"  { return TK_LT; }
    "<=" { return TK_LE; }
    ">"  { return TK_GT; }
    ">=" { return TK_GE; }
    "+"  { return TK_PLUS; }
    "-"  { return TK_MINUS; }
    any  { return -1; }
    $    { return 0; }
    */
}

int cql2_next_token(cql2_parser *p, bytes *ret_text)
{
    const uint8_t *start;
    int token;
    do {
        start = p->at;
        token = next_token(p);
    } while (token == SKIPPED);
    *ret_text = bytes_of(start, (size_t)(p->at - start));
    return token;
}
