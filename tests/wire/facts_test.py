# SPDX-License-Identifier: Apache-2.0
"""Our schemas say what Apache Kafka's definitions say: names, types, versions, nullability, tags, defaults.

The definitions ("facts") are the JSON files in Kafka's jars, in the directory $KAFKA_JARS. tests/kafka/wire.sh
fetches the jars and runs this.
"""
import functools
import glob
import json
import os
import re
import sys
import unittest
import zipfile

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
SCHEMAS = os.path.join(ROOT, 'broker', 'wire', 'schema')

sys.path.insert(0, os.path.join(ROOT, 'broker', 'wire'))

import schema as notation  # noqa: E402


def parse_versions(text):
    if text == 'none':
        return 1, 0
    first, _, last = text.partition('-')
    if text.endswith('+'):
        return int(text[:-1]), notation.VERSION_MAX
    return int(first), int(last or first)


def clip(versions, outer):
    return max(versions[0], outer[0]), min(versions[1], outer[1])


def is_empty(versions):
    return versions[0] > versions[1]


def normal_default(default):
    """None for the default that an absent one means."""
    text = '' if default is None else str(default).lower()
    if text.startswith('0x'):
        text = str(int(text, 16))
    return None if text in ('', 'false', '0') else text


def versions_of(field):
    """Its versions as the fact says them. A field that only exists as a tag may state just those."""
    return field.get('versions', field.get('taggedVersions'))


def fact_fields(fields, outer, common):
    """[(name, type, versions, nullable, tag, default, inflexible, inner fields)]"""
    found = []
    for field in fields:
        versions = clip(parse_versions(versions_of(field)), outer)
        if is_empty(versions):
            continue
        is_array = field['type'].startswith('[]')
        type_name = field['type'].removeprefix('[]')
        nullable = clip(parse_versions(field.get('nullableVersions', 'none')), versions)
        if 'tag' in field:
            assert clip(parse_versions(field['taggedVersions']), outer) == versions
        inner = field.get('fields') or common.get(type_name)
        found.append((
            field['name'][0].upper() + field['name'][1:], type_name, is_array, versions,
            None if is_empty(nullable) else nullable, field.get('tag'),
            normal_default(field.get('default')),
            field.get('flexibleVersions') == 'none',
            fact_fields(inner, versions, common) if inner else None))
    return found


# Keys and tags from here on are ours, between the nodes of a cluster: Kafka has none there.
OWN_KEYS = 10000
OWN_RECORDS = {'group_trash_records.schema'}  # Apache Kafka has no such records.


def our_fields(fields, outer):
    return [(field.name, field.type, field.is_array, clip(field.versions, outer),
             None if not field.nullable or is_empty(clip(field.nullable, outer))
             else clip(field.nullable, outer),
             field.tag, normal_default(field.default),
             field.inflexible,
             our_fields(field.struct.fields, clip(field.versions, outer))
             if field.struct else None)
            for field in fields
            if not is_empty(clip(field.versions, outer)) and (field.tag or 0) < OWN_KEYS]


def load_schemas():
    return [notation.load(os.path.join(SCHEMAS, name)) for name in sorted(os.listdir(SCHEMAS))
            if name.endswith('.schema') and name not in OWN_RECORDS]


@functools.cache
def all_facts() -> dict[str, dict]:
    """The definition of each message by its name. The files are JSON with comments."""
    string_or_comment = re.compile(r'("(?:\\.|[^"\\])*")|//[^\n]*|/\*.*?\*/', re.DOTALL)
    facts = {}
    for path in sorted(glob.glob(os.path.join(os.environ['KAFKA_JARS'], 'kafka-*.jar'))):
        with zipfile.ZipFile(path) as jar:
            for name in jar.namelist():
                if re.fullmatch(r'common/(message|metadata)/\w+\.json', name):
                    fact = json.loads(string_or_comment.sub(r'\1', jar.read(name).decode()))
                    facts[fact['name']] = fact
    return facts


def load_fact(name):
    return all_facts()[name]


def released_versions():
    """{key: (name, (first, last))} of the release, without an unstable last version."""
    found = {}
    for name, fact in all_facts().items():
        if fact['type'] == 'request':
            first, last = parse_versions(fact['validVersions'])
            unstable = fact.get('latestVersionUnstable', False)
            found[fact['apiKey']] = name.removesuffix('Request'), (first, last - unstable)
    return found


class Facts(unittest.TestCase):
    maxDiff = None

    def test_every_api_has_the_versions_of_the_release(self):
        released = released_versions()
        for one in load_schemas():
            if one.key is None or one.key >= OWN_KEYS:
                continue
            self.assertIn(one.key, released)
            name, versions = released[one.key]
            self.assertEqual(one.name, name)
            self.assertEqual(one.request.versions, versions, name)
            self.assertEqual(one.response.versions, versions, name)

    def test_the_compatibility_page_names_every_api_of_a_broker(self) -> None:
        with open(os.path.join(ROOT, 'examples', 'manual', 'apis.md'), encoding='utf-8') as page:
            listed = re.findall(r'^\| (\d+) \| (\w+) \|', page.read(), re.MULTILINE)
        offered = [(str(key), name) for key, (name, versions) in released_versions().items()
                   if not is_empty(versions) and 'broker' in load_fact(name + 'Request')['listeners']]
        self.assertCountEqual(listed, offered)

    def test_every_message_has_the_fields_of_the_facts(self):
        compared = 0
        for one in load_schemas():
            if one.key is not None and one.key >= OWN_KEYS:
                continue
            for message in one.messages:
                fact = load_fact(message.type)
                if one.key is not None:
                    self.assertEqual(fact['apiKey'], one.key)
                valid = parse_versions(fact['validVersions'])
                self.assertGreaterEqual(message.versions[0], valid[0], message.type)
                self.assertLessEqual(message.versions[1], valid[1], message.type)
                if one.key is None:
                    self.assertEqual(message.versions, valid, message.type)
                flexible = clip(parse_versions(fact['flexibleVersions']), message.versions)
                ours = clip((message.flexible, notation.VERSION_MAX), message.versions)
                self.assertEqual(is_empty(ours), is_empty(flexible), message.type)
                if not is_empty(flexible):
                    self.assertEqual(ours, flexible, message.type)
                common = {struct['name']: struct['fields']
                          for struct in fact.get('commonStructs', [])}
                self.assertEqual(our_fields(message.fields, message.versions),
                                 fact_fields(fact['fields'], message.versions, common),
                                 message.type)
                compared += 1
        self.assertGreater(compared, 80)


if __name__ == '__main__':
    unittest.main()
