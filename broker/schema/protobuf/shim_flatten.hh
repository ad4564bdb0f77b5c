/* SPDX-License-Identifier: Apache-2.0 */
/* Part of shim.cc: copies the library's descriptors into the structs of descriptor.h. */

bool has_lower_number(const FieldDescriptor *a, const FieldDescriptor *b)
{
    return a->number() < b->number();
}

/* A file that only imports another one publicly stands for that one. */
const FileDescriptor &file_of_records(const FileDescriptor &file)
{
    bool is_empty = file.message_type_count() + file.enum_type_count() + file.service_count() +
                        file.extension_count() ==
                    0;
    return is_empty && file.dependency_count() == 1 && file.public_dependency_count() == 1
               ? *file.dependency(0)
               : file;
}

protobuf_form form_of(const Descriptor &message)
{
    const string &name = message.name();
    if (!is_well_known(message.file()->name()))
        return PROTOBUF_PLAIN;
    if (message.file()->name() == "google/protobuf/wrappers.proto" || name == "Struct" ||
        name == "ListValue")
        return PROTOBUF_WRAPPER;
    return name == "Any"         ? PROTOBUF_ANY
           : name == "Timestamp" ? PROTOBUF_TIMESTAMP
           : name == "Duration"  ? PROTOBUF_DURATION
           : name == "FieldMask" ? PROTOBUF_FIELD_MASK
           : name == "Value"     ? PROTOBUF_VALUE
                                 : PROTOBUF_PLAIN;
}

/* The strings and messages with this number in a serialized message. */
vector<string> members_of(const string &message, int number)
{
    pb::UnknownFieldSet fields;
    vector<string> members;
    if (!fields.ParseFromString(message))
        return members;
    for (int i = 0; i < fields.field_count(); i++) {
        const pb::UnknownField &field = fields.field(i);
        if (field.number() == number && field.type() == pb::UnknownField::TYPE_LENGTH_DELIMITED)
            members.push_back(field.length_delimited());
    }
    return members;
}

void fill_scale(const FieldDescriptor &field, protobuf_field &flat)
{
    enum { FIELD_META = 1088, PARAMS = 2, KEY = 1, VALUE = 2 };
    if (field.message_type() == nullptr || field.message_type()->name() != "Decimal")
        return;
    for (const string &meta : members_of(field.options().SerializePartialAsString(), FIELD_META)) {
        for (const string &entry : members_of(meta, PARAMS)) {
            const vector<string> values = members_of(entry, VALUE);
            uint32_t scale = 0;
            if (members_of(entry, KEY) != vector<string>{"scale"} || values.empty())
                continue;
            flat.has_scale = pb::safe_strtou32(values[0], &scale) && scale <= UINT8_MAX;
            flat.scale = static_cast<uint8_t>(scale);
        }
    }
}

class flattener
{
  public:
    flattener(const protobuf_job &job, const linker &linked) : job(job), linked(linked)
    {
    }

    const char *copy(const string &text)
    {
        return static_cast<char *>(memcpy(make<char>(text.size() + 1), text.data(), text.size()));
    }

    void flatten(const FileDescriptor &file, const vector<const FileDescriptor *> &all,
                 protobuf_file &result)
    {
        result.root.name = copy(file.package());
        const FileDescriptor &own = file_of_records(file);
        adopt(result.root, own.message_type_count(), [&](int i) { return own.message_type(i); });
        /* The queue grows in this loop. Recursion could be as deep as the schema is long. */
        for (size_t done = 0; done < queue.size();) {
            const Descriptor &message = *queue[done++];
            fill(message, *messages[&message]);
            if (form_of(message) != PROTOBUF_ANY)
                continue;
            for (const FileDescriptor *import : all) {
                for (int i = 0; i < import->message_type_count(); i++)
                    enqueue_all(*import->message_type(i));
            }
        }
        auto *list = make<const protobuf_message *>(queue.size());
        vector<protobuf_name> names;
        for (uint32_t i = 0; i < queue.size(); i++) {
            list[i] = messages[queue[i]];
            names.push_back({list[i]->name, i});
        }
        result.messages = list;
        result.has_two_numberings = has_two_numberings;
        result.message_names = sorted(names);
    }

  private:
    const protobuf_job &job;
    const linker &linked;
    std::map<const Descriptor *, protobuf_message *> messages;
    std::map<const pb::EnumDescriptor *, protobuf_enum *> enums;
    vector<const Descriptor *> queue;
    bool has_two_numberings = false;

    template <typename Item> Item *make(size_t count)
    {
        void *room = job.allocate(job.context, sizeof(Item[1]) * std::max<size_t>(count, 1));
        if (room == nullptr)
            throw std::bad_alloc();
        return static_cast<Item *>(room);
    }

    /* Of two equal names the earlier one is found. */
    protobuf_names sorted(vector<protobuf_name> &names)
    {
        std::stable_sort(names.begin(), names.end(), [](protobuf_name a, protobuf_name b) {
            return strcmp(a.text, b.text) < 0;
        });
        auto *kept = make<protobuf_name>(names.size());
        std::copy(names.begin(), names.end(), kept);
        return {kept, static_cast<uint32_t>(names.size())};
    }

    protobuf_message *enqueue(const Descriptor &message)
    {
        protobuf_message *&flat = messages[&message];
        if (flat == nullptr) {
            flat = make<protobuf_message>(1);
            queue.push_back(&message);
        }
        return flat;
    }

    void enqueue_all(const Descriptor &message)
    {
        enqueue(message);
        for (int i = 0; i < message.nested_type_count(); i++)
            enqueue_all(*message.nested_type(i));
    }

    template <typename Child> void adopt(protobuf_message &parent, int count, const Child &child_at)
    {
        auto *nested = make<const protobuf_message *>(count);
        auto *former = make<const protobuf_message *>(count);
        std::multimap<int, protobuf_message *> ranked;
        parent.nested = nested;
        parent.former_nested = former;
        for (int i = 0; i < count; i++) {
            const Descriptor &child = *child_at(i);
            protobuf_message *flat = enqueue(child);
            former[i] = flat;
            flat->parent = &parent;
            ranked.emplace(linked.rank_of(child.full_name()), flat);
            adopt(*flat, child.nested_type_count(), nested_of{child});
        }
        for (const auto &[rank, flat] : ranked) {
            flat->is_implied = rank > 0;
            flat->position = parent.nested_count++;
            nested[flat->position] = flat;
            has_two_numberings |= former[flat->position] != flat;
        }
    }

    struct nested_of {
        const Descriptor &parent;

        const Descriptor *operator()(int index) const
        {
            return parent.nested_type(index);
        }
    };

    const protobuf_enum *enum_of(const pb::EnumDescriptor &type)
    {
        protobuf_enum *&flat = enums[&type];
        if (flat != nullptr)
            return flat;
        auto count = static_cast<uint32_t>(type.value_count());
        auto *constants = make<protobuf_constant>(count);
        for (int i = 0; i < type.value_count(); i++)
            constants[i] = {copy(linked.declared_name(type.value(i)->name())),
                            type.value(i)->number()};
        std::stable_sort(
            constants, constants + count,
            [](protobuf_constant a, protobuf_constant b) { return a.number < b.number; });
        vector<protobuf_name> names(count);
        for (uint32_t i = 0; i < count; i++)
            names[i] = {constants[i].name, i};
        flat = make<protobuf_enum>(1);
        flat->name = copy(type.full_name());
        flat->constants = constants;
        flat->names = sorted(names);
        flat->first = type.value(0)->number();
        flat->is_closed = type.file()->syntax() == FileDescriptor::SYNTAX_PROTO2;
        flat->is_null = type.full_name() == "google.protobuf.NullValue";
        return flat;
    }

    void fill_field(const FieldDescriptor &field, protobuf_field &flat)
    {
        const string name = field.is_extension() ? "[" + field.full_name() + "]"
                                                 : linked.declared_name(field.name());
        const pb::OneofDescriptor *oneof = field.real_containing_oneof();
        flat.name = copy(name);
        flat.name_size = static_cast<uint32_t>(name.size());
        flat.number = field.number();
        flat.oneof = oneof != nullptr ? oneof->index() : PROTOBUF_NO_ONEOF;
        flat.type = static_cast<protobuf_type>(field.type());
        flat.message = field.message_type() ? enqueue(*field.message_type()) : nullptr;
        flat.enumeration = field.enum_type() ? enum_of(*field.enum_type()) : nullptr;
        flat.is_repeated = field.is_repeated();
        flat.is_required = field.is_required();
        flat.has_label = !field.is_optional() || field.has_optional_keyword();
        fill_scale(field, flat);
        flat.is_packed = field.is_packed();
        flat.is_always_shown = !field.has_presence() && !field.is_extension();
        flat.must_be_utf8 = field.type() == FieldDescriptor::TYPE_STRING &&
                            field.file()->syntax() == FileDescriptor::SYNTAX_PROTO3;
    }

    void fill(const Descriptor &message, protobuf_message &flat)
    {
        vector<const FieldDescriptor *> fields(message.field_count());
        for (int i = 0; i < message.field_count(); i++)
            fields[i] = message.field(i);
        if (message.extension_range_count() > 0)
            message.file()->pool()->FindAllExtensions(&message, &fields);
        std::sort(fields.begin(), fields.end(), has_lower_number);
        auto *flat_fields = make<protobuf_field>(fields.size());
        vector<protobuf_name> names;
        for (uint32_t i = 0; i < fields.size(); i++) {
            fill_field(*fields[i], flat_fields[i]);
            names.push_back({flat_fields[i].name, i});
            flat.required_count += fields[i]->is_required();
        }
        for (uint32_t i = 0; i < fields.size(); i++) {
            const string name = fields[i]->has_json_name() ? fields[i]->json_name()
                                                           : camel_case(flat_fields[i].name, false);
            if (!fields[i]->is_extension() && name != flat_fields[i].name)
                names.push_back({copy(name), i});
        }
        flat.name = copy(message.full_name());
        const string &package = message.file()->package();
        flat.local_name = flat.name + package.size() + !package.empty();
        flat.fields = flat_fields;
        flat.field_count = static_cast<uint32_t>(fields.size());
        flat.field_names = sorted(names);
        flat.form = form_of(message);
        flat.is_map_entry = linked.entries.count(message.full_name()) > 0 && fields.size() == 2;
        auto *oneofs = make<const char *>(message.real_oneof_decl_count());
        names.clear();
        for (int i = 0; i < message.real_oneof_decl_count(); i++) {
            oneofs[i] = copy(message.oneof_decl(i)->name());
            names.push_back({oneofs[i], static_cast<uint32_t>(i)});
        }
        flat.oneofs = oneofs;
        flat.oneof_names = sorted(names);
    }
};
