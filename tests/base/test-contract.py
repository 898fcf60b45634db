#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""test-contract.py PRINT-TABLES: the D-Bus XML and openapi.json say what the tables of options and
replies declare.
"""
import json
import os
import re
import subprocess
import sys
import unittest
import xml.etree.ElementTree as ElementTree

from unittest_tap import main

TESTS = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
TABLES = json.loads(subprocess.run([sys.argv.pop(1)], check=True, capture_output=True).stdout)
OPERATIONS = TABLES["operations"]
UNSET = 2**32 - 1
JSON_TYPES = {
    "b": "boolean",
    "i": "integer",
    "u": "integer",
    "t": "integer",
    "x": "integer",
    "s": "string",
    "a": "array",
    "(": "object",
}


def read(name):
    with open(os.path.join(TESTS, "..", "data", name), encoding="utf-8") as file:
        return file.read()


def flat(fields):
    """An embedded struct has no signature, and stands for its fields."""
    return [
        leaf
        for field in fields
        for leaf in ([field] if field["signature"] else flat(field["fields"]))
    ]


class Contract(unittest.TestCase):
    maxDiff = None

    def check_default(self, field, text):
        """A default other than 0 has to be stated."""
        stated = re.search(r"[Dd]efault,? (\d+)|(\d+) \(the default\)", text)
        if field["signature"] in "ut" and (stated or field["initial"] not in (0, UNSET)):
            self.assertEqual(
                stated and int(stated[1] or stated[2]),
                field["initial"],
                f'the default of {field["key"]}',
            )


class DBus(Contract):
    def load(self, interface, method):
        """Returns the element and the documentation of a method."""
        text = read(f"org.headway.Headway1.{interface}.xml")
        element = ElementTree.fromstring(text).find(f'interface/method[@name="{method}"]')
        comment = re.search(rf"<!--\s+{method}:\n(.*?)-->", text, re.DOTALL)
        self.assertTrue(
            element is not None and comment,
            f"data/org.headway.Headway1.{interface}.xml lacks {method} or its comment",
        )
        return element, comment[1]

    def check_keys(self, comment, options, results=()):
        documented = dict(re.findall(r"``([a-z-]+)`` \(([\w{}]+)\)", comment))
        documented.pop("path", None)
        self.assertEqual(
            documented, {field["key"]: field["signature"] for field in (*options, *results)}
        )
        for field in options:
            line = re.search(rf'``{field["key"]}`` \(.*', comment)[0]
            self.check_default(field, line)
            for word in field["words"]:
                self.assertIn(f"``{word}``", line)
            if stated := re.search(r"\b(\d+) to (\d+)\b(?!\^)", line):
                self.assertEqual(
                    (int(stated[1]), int(stated[2])),
                    (field["minimum"], field["maximum"]),
                    field["key"],
                )

    def check_properties(self, interface, fields):
        root = ElementTree.fromstring(read(f"org.headway.Headway1.{interface}.xml"))
        self.assertEqual(
            {element.get("name"): element.get("type") for element in root.iter("property")},
            {field["key"].title().replace("-", ""): field["signature"] for field in flat(fields)},
        )

    def test_methods(self):
        for operation in (each for each in OPERATIONS if not each["properties"]):
            with self.subTest(operation["name"]):
                method, comment = self.load(
                    "Group" if operation["of_group"] else "Bus", operation["name"]
                )
                if operation["name"] == "JoinGroup":
                    comment += self.load("Bus", "CreateGroup")[1]
                for direction in "in", "out":
                    types = [
                        arg.get("type") for arg in method.findall(f'arg[@direction="{direction}"]')
                    ]
                    self.assertEqual("".join(types), operation[direction])
                keys = [field["key"] for field in operation["request"]]
                positional = [key for key in operation["arguments"] if key in keys]
                self.assertEqual(keys[: len(positional)], positional)
                self.assertEqual("(rest)" in operation["arguments"], len(keys) > len(positional))
                results = [
                    field
                    for field in operation["reply"]
                    if field["signature"] and field["key"] not in operation["results"]
                    # Only the leader of a cluster bus gives this one, to the machine that asks it.
                    and (operation["name"], field["key"]) != ("CreateGroup", "baseline")
                ]
                has_dictionary = bool({"(rest)", "(all)"} & set(operation["results"]))
                self.check_keys(
                    comment,
                    operation["request"][len(positional) :],
                    results if has_dictionary else (),
                )

    def test_no_method_of_a_group_is_missing(self):
        root = ElementTree.fromstring(read("org.headway.Headway1.Group.xml"))
        self.assertEqual(
            {method.get("name") for method in root.iter("method")},
            {each["name"] for each in OPERATIONS if each["of_group"] and not each["properties"]}
            | {"CancelTake"},
        )

    def test_group(self):
        fields = next(each["reply"] for each in OPERATIONS if each["properties"])
        self.check_properties("Group", fields)
        listed = re.findall(r"``([a-z-]+)``", self.load("Bus", "ListGroups")[1])
        self.assertEqual(listed, ["path", *(field["key"] for field in flat(fields))])

    def test_bus(self):
        # Only D-Bus describes a closed bus. HTTP answers with 404.
        closed = {"key": "closed", "signature": "b"}
        self.check_properties("Bus", [*TABLES["bus"], closed])
        self.check_keys(self.load("Manager", "CreateBus")[1], TABLES["bus_creation"])

    def test_publish(self):
        for method in "Publish", "PublishMany":
            listed = re.search(r"(^ +- .*\n)+", self.load("Bus", method)[1], re.MULTILINE)[0]
            self.check_keys(
                "\n".join(re.findall(r"(?:- |, )(``.*?\))", listed)), (), TABLES[method]
            )


class OpenApi(Contract):
    api = json.loads(read("openapi.json"))

    def resolve(self, schema):
        return (
            self.api["components"]["schemas"][schema["$ref"].rpartition("/")[2]]
            if "$ref" in schema
            else schema
        )

    def schema_of(self, message):
        schema = self.resolve(message["content"]["application/json"]["schema"])
        for part in map(self.resolve, schema.get("allOf", [])):
            schema = {**schema, "properties": {**part["properties"], **schema["properties"]}}
        return schema

    def check_type(self, field, schema):
        if field["any_json"] or field["signature"] == "a{ss}":
            return self.assertEqual(
                schema.get("type"), None if field["any_json"] else "object", field["json"]
            )
        expected = JSON_TYPES[field["signature"][0]]
        self.assertEqual(
            schema["type"], [expected, "null"] if field["nullable"] else expected, field["json"]
        )
        self.assertEqual(schema.get("enum", []), [*filter(None, field["words"])], field["json"])
        if field["fields"]:
            self.check_reply(field["fields"], self.resolve(schema["items"]))
        elif schema["type"] == "array":
            self.assertEqual(
                schema["items"]["type"], JSON_TYPES[field["signature"][1]], field["json"]
            )

    def check_reply(self, fields, schema, others=()):
        if fields[0]["whole_body"]:
            return self.check_type(fields[0], schema)
        fields = {field["json"]: field for field in flat(fields) if not field["no_json"]}
        self.assertEqual(set(schema["properties"]), {*fields, *others})
        self.assertEqual(
            [name for name in schema.get("required", []) if fields[name]["optional"]], []
        )
        for name, field in fields.items():
            self.check_type(field, self.resolve(schema["properties"][name]))

    def check_request(self, fields, schema, has_defaults=True):
        self.assertEqual(set(schema["properties"]), {field["json"] for field in fields})
        self.assertEqual(
            schema.get("required", []), [field["json"] for field in fields if field["required"]]
        )
        for field in fields:
            member = schema["properties"][field["json"]]
            self.check_type(field, member)
            if has_defaults:
                self.check_default(field, member.get("description", ""))
            bounds = {
                "integer": ("minimum", "maximum"),
                "array": ("minItems", "maxItems"),
                "string": ("minLength", "maxLength"),
            }
            if member.get("type") in bounds and not field["words"]:
                minimum = (
                    -field["maximum"]
                    if field["signature"] == "i"
                    else field["minimum"] or int(field["not_empty"])
                )
                self.assertEqual(
                    [member.get(name, 0) for name in bounds[member["type"]]],
                    [minimum, field["maximum"]],
                    field["json"],
                )

    def describe_query(self, route):
        switch = {"type": "integer", "enum": [0, 1]}
        return {
            "properties": {
                each["name"]: {
                    **each,
                    **({"type": "boolean"} if each["schema"] == switch else each["schema"]),
                }
                for each in route.get("parameters", [])
                if "name" in each
            }
        }

    def check_included(self, fields, others):
        others = {field["key"]: field for field in others}
        for field in fields:
            self.assertIn(field["key"], others)
            other = others[field["key"]]
            if field["fields"]:
                self.check_included(field["fields"], other["fields"])
                other = {**other, "fields": field["fields"], "signature": field["signature"]}
            self.assertEqual({**field, "required": field["required"] and other["required"]}, other)

    def test_routes(self):
        declared = {}
        for each in OPERATIONS:
            # The first operation of a route serves it, so it has to offer all that the later ones
            # do.
            serving = declared.setdefault(
                (f'/bus/{{bus}}/{each["path"]}'.replace("*", "{group}"), each["method"].lower()),
                each,
            )
            for part in "request", "reply":
                self.check_included(each[part], serving[part])
        roots = {path.split("/")[3] for path, _ in declared}
        described = {
            (path, method)
            for path, methods in self.api["paths"].items()
            for method in methods
            if method != "parameters"
            and path.startswith("/bus/")
            and roots & set(path.split("/")[3:4])
        }
        self.assertEqual(
            described - set(declared), set(), "only data/openapi.json has these routes"
        )
        for (path, method), operation in declared.items():
            with self.subTest(operation["name"]):
                self.assertTrue(
                    (path, method) in described, f"data/openapi.json lacks {method} {path}"
                )
                route = self.api["paths"][path][method]
                self.check_request(
                    [field for field in operation["request"] if not field["no_json"]],
                    self.schema_of(route["requestBody"])
                    if operation["has_body"]
                    else self.describe_query(route),
                )
                successes = {
                    status: reply
                    for status, reply in route["responses"].items()
                    if status.startswith("2")
                }
                self.assertEqual("200" in successes, bool(operation["reply"]))
                for reply in successes.values() if operation["reply"] else ():
                    self.check_reply(operation["reply"], self.schema_of(reply))

    def test_bus(self):
        schemas = self.api["components"]["schemas"]
        # The settings have the defaults of these.
        self.check_request(TABLES["bus_creation"], schemas["BusOptions"], has_defaults=False)
        self.check_reply(TABLES["bus"], schemas["Bus"], others=["jobs"])
        self.check_reply(TABLES["counts"], schemas["Bus"]["properties"]["jobs"], others=["groups"])

    def test_publish(self):
        for path, method in (
            ("events", "post"),
            ("topics/{topic}", "post"),
            ("topics/{topic}", "put"),
        ):
            query = self.describe_query(self.api["paths"][f"/bus/{{bus}}/{path}"][method])
            query["properties"].pop("header", None)
            self.check_request(TABLES[path], query)


if __name__ == "__main__":
    main()
