# SPDX-License-Identifier: Apache-2.0
"""confluent-kafka's serializers, with the commands that serializers.sh describes, and `extras`."""
import json
import pathlib
import sys
import typing

from checks import check, check_equal, check_raises, conclude
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.schema_registry import (Metadata, MetadataProperties, Rule, RuleKind, RuleMode, RuleSet, Schema,
                                             SchemaReference, SchemaRegistryClient, ServerConfig,
                                             header_schema_id_serializer)
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.schema_registry.rule_registry import RuleRegistry
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory, timestamp_pb2

SCHEMAS = json.loads(pathlib.Path(__file__).with_name("schemas.json").read_text(encoding="utf-8"))
FIELD = descriptor_pb2.FieldDescriptorProto
Value = dict[str, typing.Any]


def order_class(version: int) -> typing.Any:
    file = descriptor_pb2.FileDescriptorProto(name="order.proto", package="shop", syntax="proto3")
    message = file.message_type.add(name="Order")
    for number, name in enumerate(["id", "name", "note"][:version + 1], 1):
        message.field.add(name=name, number=number, label=FIELD.LABEL_OPTIONAL,
                          type=FIELD.TYPE_INT32 if name == "id" else FIELD.TYPE_STRING)
    pool = descriptor_pool.DescriptorPool()
    pool.Add(file)
    return message_factory.GetMessageClass(pool.FindMessageTypeByName("shop.Order"))


def order(version: int) -> Value:
    return {"id": version, "name": "größe"} | ({"note": "new"} if version == 2 else {})


def serialize(registry: typing.Any, kind: str, version: int, context: typing.Any, conf: Value) -> bytes:
    if kind == "protobuf":
        order_type = order_class(version)
        return ProtobufSerializer(order_type, registry, conf)(order_type(**order(version)), context)
    text = SCHEMAS[kind][version - 1]
    serializer = AvroSerializer(registry, text, conf=conf) if kind == "avro" else JSONSerializer(text, registry, conf=conf)
    return serializer(order(version), context)


def deserialize(registry: typing.Any, kind: str, payload: bytes, context: typing.Any) -> Value:
    if kind == "protobuf":
        return json_format.MessageToDict(ProtobufDeserializer(order_class(2), {}, registry)(payload, context))
    reader = AvroDeserializer(registry) if kind == "avro" else JSONDeserializer(None, schema_registry_client=registry)
    return reader(payload, context)


def produce(bootstrap: str, registry: typing.Any, prefix: str, version: int) -> None:
    # Without idempotence a record may repeat when its leader moves.
    producer = Producer({"bootstrap.servers": bootstrap, "log_level": 0, "enable.idempotence": True})
    errors: list[typing.Any] = []
    for kind in SCHEMAS:
        context = SerializationContext(f"{prefix}-{kind}", MessageField.VALUE)
        producer.produce(context.topic, serialize(registry, kind, version, context, {}), partition=0,
                         on_delivery=lambda error, _: errors.append(error))
    if producer.flush(60) > 0 or any(errors):
        sys.exit(f"not delivered: {errors}")


def consume(bootstrap: str, registry: typing.Any, count: int, topics: list[str]) -> None:
    consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": "unused", "log_level": 0,
                         "enable.auto.commit": False})
    consumer.assign([TopicPartition(topic, 0, 0) for topic in topics])
    for message in consumer.consume(count * len(topics), 60):
        context = SerializationContext(message.topic(), MessageField.VALUE, message.headers())
        value = deserialize(registry, message.topic().rsplit("-", 1)[1], message.value(), context)
        print(message.topic(), value["id"], value["name"], value.get("note") or "-")
    consumer.close()


def check_settings(url: str, kind: str) -> None:
    """Each call has a client of its own, so that no cache answers for the registry."""
    def fresh() -> typing.Any:
        return SchemaRegistryClient({"url": url})

    def round_trip(version: int, conf: Value) -> Value:
        context = SerializationContext(f"extras-{kind}", MessageField.VALUE, [])
        return deserialize(fresh(), kind, serialize(fresh(), kind, version, context, conf), context)

    check_raises("40401", f"{kind}: without auto.register.schemas an unknown subject is refused",
                 round_trip, 1, {"auto.register.schemas": False})
    fresh().register_schema(f"extras-{kind}-value", Schema(SCHEMAS[kind][0], kind.upper()))
    check_equal(round_trip(1, {"auto.register.schemas": False}), order(1),
                f"{kind}: the serializer finds a schema that was registered as text")
    check_equal(round_trip(2, {"schema.id.serializer": header_schema_id_serializer}), order(2),
                f"{kind}: a GUID in a header leads to the schema")
    check_equal(round_trip(2, {"auto.register.schemas": False, "use.latest.version": True}), order(2),
                f"{kind}: use.latest.version")
    wrong = SCHEMAS[kind][1].replace("int32", "string").replace('"integer"', '"string"').replace('"int"', '"string"')
    check_raises("409", f"{kind}: an incompatible version is refused",
                 fresh().register_schema, f"extras-{kind}-value", Schema(wrong, kind.upper()))
    check_equal(fresh().get_versions(f"extras-{kind}-value"), [1, 2], f"{kind}: the subject has two versions")


def check_references(url: str) -> None:
    registry = SchemaRegistryClient({"url": url})
    context = SerializationContext("extras-box", MessageField.VALUE)
    box = Schema('{"type": "record", "name": "Box", "fields": [{"name": "order", "type": "shop.Order"}]}', "AVRO",
                 [SchemaReference("shop.Order", "extras-avro-value", 1)])
    payload = AvroSerializer(registry, box)({"order": order(1)}, context)
    check_equal(AvroDeserializer(SchemaRegistryClient({"url": url}))(payload, context), {"order": order(1)},
                "avro: a schema with a reference")
    check_raises("42206", "a referenced version stays", registry.delete_version, "extras-avro-value", 1)

    pool = descriptor_pool.DescriptorPool()
    pool.AddSerializedFile(order_class(1).DESCRIPTOR.file.serialized_pb)
    pool.AddSerializedFile(timestamp_pb2.DESCRIPTOR.serialized_pb)
    file = descriptor_pb2.FileDescriptorProto(name="box.proto", syntax="proto3",
                                              dependency=["order.proto", "google/protobuf/timestamp.proto"])
    file.message_type.add(name="Other")
    message = file.message_type.add(name="Box")
    for number, (name, type_name) in enumerate([("order", ".shop.Order"), ("at", ".google.protobuf.Timestamp")], 1):
        message.field.add(name=name, number=number, label=FIELD.LABEL_OPTIONAL, type=FIELD.TYPE_MESSAGE,
                          type_name=type_name)
    pool.Add(file)
    box_type = message_factory.GetMessageClass(pool.FindMessageTypeByName("Box"))
    context = SerializationContext("extras-crate", MessageField.VALUE)
    sent = box_type(order=order(1), at={"seconds": 7})
    payload = ProtobufSerializer(box_type, registry, {})(sent, context)
    got = ProtobufDeserializer(box_type, {}, SchemaRegistryClient({"url": url}))(payload, context)
    check(got == sent, "protobuf: the second message of a file with imports", got)


class Shouter:
    """Runs the rules of the type SHOUT."""

    def type(self) -> str:
        return "SHOUT"

    def configure(self, *_settings: Value) -> None:
        pass

    def transform(self, _context: typing.Any, message: Value) -> Value:
        return message | {"name": message["name"].upper()}


def check_contracts(url: str) -> None:
    def fresh(path: str = "/contexts/.team") -> typing.Any:
        return SchemaRegistryClient({"url": url + path})

    def major(number: str) -> typing.Any:
        return Metadata(None, MetadataProperties({"major": number}), None)

    subject, context = "loud-value", SerializationContext("loud", MessageField.VALUE)
    rule = Rule("shout", None, RuleKind.TRANSFORM, RuleMode.WRITE, "SHOUT", None, None, None, None, None, False)
    RuleRegistry.register_rule_executor(Shouter())
    fresh().set_config(subject, ServerConfig(compatibility_group="major", override_rule_set=RuleSet(None, [rule])))
    check_equal(fresh().get_config(subject).override_rule_set.domain_rules, [rule], "a config keeps its rules")
    fresh().register_schema(subject, Schema(SCHEMAS["avro"][0], "AVRO", metadata=major("1")))
    check_raises("409", "a version must fit its group", fresh().register_schema, subject, Schema('"int"', "AVRO"))
    second = fresh().register_schema_full_response(subject, Schema('"int"', "AVRO", metadata=major("2")))
    check_equal(second.schema.rule_set.domain_rules, [rule], "another group need not fit, and gets the override")
    check_equal(fresh().lookup_schema(subject, second.schema).version, 2, "a served version is found again")
    payload = serialize(fresh(), "avro", 1, context,
                        {"auto.register.schemas": False, "use.latest.with.metadata": {"major": "1"}})
    check_equal(deserialize(fresh(""), "avro", payload, context)["name"], "GRÖSSE",
                "a serializer runs the rule, and a deserializer finds the context")
    check_equal(fresh("").get_contexts(), [".", ".team"], "the context is listed")


def main() -> None:
    verb, bootstrap, url, *rest = sys.argv[1:]
    registry = SchemaRegistryClient({"url": url})
    if verb == "produce":
        produce(bootstrap, registry, rest[0], int(rest[1]))
    elif verb == "consume":
        consume(bootstrap, registry, int(rest[0]), rest[1:])
    else:
        for kind in SCHEMAS:
            check_settings(url, kind)
        check_references(url)
        check_contracts(url)
        conclude()


main()
