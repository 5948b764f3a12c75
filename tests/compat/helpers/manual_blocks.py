"""The code blocks of the manual's pages."""
import re
import textwrap

from conftest import ROOT


def blocks(page, language):
    text = ROOT.joinpath('docs/operate', page).read_text()
    return [textwrap.dedent(block) for block in re.findall(rf'```{language}\n(.*?) *```', text, re.S)]
