# SPDX-License-Identifier: Apache-2.0
"""The browser's part of tests/node/status_page.sh: visit.py FOLDER KAFKA_PORT HTTP_PORT."""

import pathlib
import sys

import fill
from browser import PHONE, Browser

SCRIPT = '<script>document.title="taken"</script><img src=x onerror="document.title=1">'
# Each name, and how the page shows it.
HOSTILE = {name.encode(): name for name in (SCRIPT, "..", "../metrics", "a/b?c=d&name=e#f", "100% +%2e", "'\"></a>",
                                            "\u202eשלום", "javascript:alert(1)")}
HOSTILE |= {b"bad\xff\x00\n": r"bad\xff\x00\x0a", b"": "empty name", b"\xc3\xa4" * 10000: "ä" * 128 + "…"}
NUMBERED = 60
failures = 0


def check(words: str, expected: object, actual: object) -> None:
    global failures
    failures += expected != actual
    print(f"ok - {words}" if expected == actual else f"not ok - {words}: {actual!r} is not {expected!r}", flush=True)


def column(browser: Browser, table: str, place: str) -> list[str]:
    return browser.texts(f"#{table} td:{place}-child")


def follow_links(browser: Browser, site: str) -> None:
    browser.open(site)
    check("the cluster is healthy", ["Cluster healthy"], browser.texts("h1"))
    check("five plots say whose they are", ["This node · UTC"] * 5, browser.texts("figcaption p"))
    check("the disk's axis has units", ["100%", "50%", "0"], browser.texts("figure:last-child text")[:3])
    check("the lag is drawn", True, browser.value("document.querySelectorAll('figure')[2].querySelector('path').getBBox().height > 0"))
    browser.click("orders", "#topics")
    check("a topic's partitions", ["0", "1"], column(browser, "partitions", "first"))
    check("its own setting comes first", ["retention.ms", "3600000 1 h", "topic"], browser.texts("#settings tr:first-child td"))
    check("no record is shown", False, "secret-record" in browser.value("document.documentElement.outerHTML"))
    browser.click("Next", "#groups")
    browser.click("Group", "#groups")
    browser.click("Group", "#groups")
    browser.click("reader")
    check("a member, with its lag", (["<b>me"], ["13"]), (column(browser, "members", "first"), column(browser, "members", "last")))
    check("lag by partition", ["12", "1"], column(browser, "partitions", "last"))
    check("partitions without a commit are marked", ["no commit"] * 2, browser.texts("#partitions .badge"))
    browser.click("node\xa01", "main")
    check("a node's page", ["Node 1 alive"], browser.texts("h1"))


def sort_and_filter(browser: Browser) -> None:
    browser.click("Topics", "nav")
    browser.click("Size")
    check("topics by size", ["__consumer_offsets", "orders"], column(browser, "topics", "first")[:2])
    browser.click("Lag")
    check("topics by lag", "orders", column(browser, "topics", "first")[0])
    browser.click("Groups", "nav")
    browser.act("document.querySelector('[name=filter]').value = 'GROUP-'; document.querySelector('button').click()")
    check("the filter, and the most lag first", (50, "group-00"), (len(names := column(browser, "groups", "first")), names[0]))
    browser.click("Next")
    check("the second page keeps the filter", [f"51–60 of {NUMBERED}"], browser.texts("#groups .pages span:first-child"))
    browser.click("Lag")
    check("a second click turns the order", "0", column(browser, "groups", "last")[0])
    browser.act("document.querySelector('[name=filter]').value = '\"></a>'; document.querySelector('button').click()")
    check("a filter is text", (['"></a>'], ["'\"></a>"]),
          ([browser.value("document.querySelector('[name=filter]').value")], column(browser, "groups", "first")))


def visit_hostile_names(browser: Browser, site: str) -> None:
    browser.open(site + "groups")
    links = dict(browser.value("[...document.querySelectorAll('#groups td a')].map(a => [a.textContent, a.href])"))
    for shown in HOSTILE.values():
        browser.open(links[shown])
        check(f"the link of {ascii(shown[:24])} leads to its group", ([shown], 0, True),
              (browser.texts("h1 bdi"), len(browser.texts("script, img")), browser.value("document.title").endswith("topicfs")))


def hold_a_phone(browser: Browser, site: str) -> None:
    browser.resize(PHONE, dark=True)
    for page in ("", "topics", "groups", "topic?name=orders", "group?name=reader", "node?id=1"):
        browser.open(site + page)
        check(f"/{page} and its tables fit a phone", [],
              browser.value(f"[document.documentElement, ...document.querySelectorAll('.card')]"
                            f".filter(e => e.scrollWidth > Math.min(e.clientWidth, {PHONE})).map(e => e.parentNode.id + e.scrollWidth)"))
    browser.open(site + "topics")
    heights = browser.value("[...document.querySelectorAll('#topics td:first-child bdi')].map(e => e.offsetHeight)")
    check("a short name stays on one line, and a long one takes few", True, heights[-1] < 30 and max(heights) < 110)
    check("the page is dark on request", "rgb(15, 19, 26)", browser.value("getComputedStyle(document.body).backgroundColor"))


def main() -> None:
    site = f"http://127.0.0.1:{sys.argv[3]}/"
    with fill.kafka.Connection(int(sys.argv[2]), 60) as connection:
        for name in HOSTILE:
            fill.commit([connection], name, "orders", {0: 0})
        for number in range(NUMBERED):
            fill.commit([connection], b"group-%02d" % number, "orders", {0: number, 1: 1})
    browser = Browser(pathlib.Path(sys.argv[1]))
    try:
        follow_links(browser, site)
        sort_and_filter(browser)
        visit_hostile_names(browser, site)
        hold_a_phone(browser, site)
        check("nothing came from elsewhere", [],
              [sent["request"]["url"] for sent in browser.seen("Network.requestWillBeSent") if not sent["request"]["url"].startswith(site)])
        check("the security policy had nothing to refuse", [],
              [logged["entry"]["text"] for logged in browser.seen("Log.entryAdded")
               if logged["entry"]["source"] == "security" and "favicon" not in logged["entry"]["text"]])
    finally:
        browser.close()
    sys.exit(failures > 0)


main()
