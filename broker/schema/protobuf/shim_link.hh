/* SPDX-License-Identifier: Apache-2.0 */
/* Part of shim.cc: resolves the names of a file. The library refuses much that Confluent's clients
 * and newer compilers write. It therefore gets a copy without those parts, and the linker remembers
 * them. */

struct build_errors : pb::DescriptorPool::ErrorCollector {
    string first;
    bool lacks_name = false; /* A later definition or import could mend the text. */

    void AddError(const string & /*file*/, const string &element, const pb::Message * /*proto*/,
                  ErrorLocation /*location*/, const string &message) override
    {
        if (first.empty())
            first = element.substr(0, 120) + ": " + message;
        lacks_name |= message.find("not defined") != string::npos ||
                      message.find("not imported") != string::npos;
    }
};

bool has_shape_of_entry(const Descriptor &type)
{
    const FieldDescriptor *key = type.FindFieldByNumber(1);
    const FieldDescriptor *value = type.FindFieldByNumber(2);
    if (type.field_count() != 2 || key == nullptr || value == nullptr)
        return false;
    return key->name() == "key" && value->name() == "value" && key->is_optional() &&
           value->is_optional() && key->message_type() == nullptr && key->enum_type() == nullptr &&
           key->type() != FieldDescriptor::TYPE_BYTES &&
           key->type() != FieldDescriptor::TYPE_FLOAT &&
           key->type() != FieldDescriptor::TYPE_DOUBLE && type.nested_type_count() == 0 &&
           type.enum_type_count() == 0 && type.extension_count() == 0 &&
           type.extension_range_count() == 0;
}

/* proto3 asks for this order, but Confluent's normal form has negative constants first. */
template <typename Iterator> void put_zero_first(Iterator first, Iterator end)
{
    Iterator zero = std::find_if(first, end, [](auto *value) { return value->number() == 0; });
    if (zero != end)
        std::rotate(first, zero, zero + 1);
}

class linker
{
  public:
    pb::DescriptorPool pool;
    /* The entries of maps by full name, each with its field if it has one. */
    std::map<string, const FieldDescriptor *> entries;
    std::set<string> implied;    /* The messages that map<> or a group declares. */
    std::set<string> extensions; /* Full names. */

    /* Writes the full names of types into `declared`. `unnamed_import` may be empty. */
    const FileDescriptor *link(FileDescriptorProto &declared, bool is_text,
                               const string &unnamed_import, string &flaw)
    {
        const parts_of parts(declared);
        note_declarations(parts, is_text);
        FileDescriptorProto copy = declared;
        if (!unnamed_import.empty())
            copy.add_dependency(unnamed_import);
        const FileDescriptor *file = build(copy, flaw);
        for (int i = 0; i < file->extension_count(); i++)
            check_field(*file->extension(i), nullptr);
        for (int i = 0; i < file->message_type_count(); i++)
            check_fields(*file->message_type(i));
        copy.Clear();
        file->CopyTo(&copy);
        take_types(parts, parts_of(copy));
        return file;
    }

    /* Of a field or a constant. */
    const string &declared_name(const string &name) const
    {
        auto found = stand_ins.find(name);
        return found == stand_ins.end() ? name : found->second;
    }

    /* Looks from `scope` outwards, also behind a package of the same name. Empty: there is none. */
    string find_extension(const string &name, string scope) const
    {
        if (name[0] == '.')
            return extensions.count(name.substr(1)) > 0 ? name.substr(1) : "";
        while (extensions.count(joined(scope, name)) == 0) {
            if (scope.empty())
                return "";
            size_t dot = scope.rfind('.');
            scope.resize(dot == string::npos ? 0 : dot);
        }
        return joined(scope, name);
    }

    /* Only declared messages have positions in a text. Maps and then groups follow them. */
    int rank_of(const string &message) const
    {
        return implied.count(message) == 0 ? 0 : entries.count(message) > 0 ? 1 : 2;
    }

    /* The descriptor, in which each message has the position that it has in the text. */
    string serialize(const FileDescriptor &file) const
    {
        FileDescriptorProto proto;
        file.CopyTo(&proto);
        const parts_of parts(proto);
        for (const auto &[field, scope] : parts.fields)
            field->set_name(string(declared_name(field->name())));
        for (const auto &[type, scope] : parts.enums) {
            for (pb::EnumValueDescriptorProto &constant : *type->mutable_value())
                constant.set_name(string(declared_name(constant.name())));
        }
        sort_by_rank(*proto.mutable_message_type(), proto.package());
        for (const auto &[message, scope] : parts.messages) {
            const string name = joined(scope, message->name());
            if (entries.count(name) > 0)
                message->mutable_options()->set_map_entry(true);
            sort_by_rank(*message->mutable_nested_type(), name);
        }
        return proto.SerializeAsString();
    }

  private:
    std::map<string, string> stand_ins;

    void sort_by_rank(message_list &messages, const string &scope) const
    {
        std::stable_sort(messages.pointer_begin(), messages.pointer_end(),
                         [&](const DescriptorProto *a, const DescriptorProto *b) {
                             return rank_of(joined(scope, a->name())) <
                                    rank_of(joined(scope, b->name()));
                         });
    }

    /* The parser sets map_entry for map<>, and leaves a written option as it is. */
    void note_declarations(const parts_of &parts, bool is_text)
    {
        for (const auto &[message, scope] : parts.messages) {
            if (!message->has_options())
                continue;
            pb::MessageOptions &options = *message->mutable_options();
            if (is_text && options.map_entry())
                implied.insert(joined(scope, message->name()));
            if (remove_options(*options.mutable_uninterpreted_option(), [](const auto &option) {
                    return standard_name(option) == "map_entry" &&
                           option.identifier_value() == "true";
                }))
                options.set_map_entry(true);
            if (options.map_entry())
                entries[joined(scope, message->name())] = nullptr;
        }
        for (const auto &[field, scope] : parts.fields) {
            if (field->has_extendee())
                extensions.insert(joined(scope, field->name()));
        }
    }

    /* In proto3 the library refuses names that differ only in case and underscores, and a constant
     * that another enum has too. A name that one list has twice stays, and is refused. */
    template <typename List> void rename_similar(List &list, std::set<string> &similar)
    {
        std::map<string, int> counts;
        for (const auto &part : list)
            counts[part.name()]++;
        for (auto &part : list) {
            string letters = camel_case(part.name(), false);
            pb::LowerString(&letters);
            if (similar.insert(letters).second || counts[part.name()] > 1)
                continue;
            const string stand_in = part.name() + "__similar" + std::to_string(stand_ins.size());
            stand_ins[stand_in] = part.name();
            part.set_name(stand_in);
        }
    }

    void relax_proto3(const parts_of &parts)
    {
        std::map<string, std::set<string>> constants;
        for (const auto &[message, scope] : parts.messages) {
            std::set<string> fields;
            rename_similar(*message->mutable_field(), fields);
        }
        for (const auto &[type, scope] : parts.enums) {
            auto &values = *type->mutable_value();
            rename_similar(values, constants[scope]);
            put_zero_first(values.pointer_begin(), values.pointer_end());
        }
    }

    /* Gives a custom option its full name. False: nothing defines the option. */
    bool resolve(pb::UninterpretedOption &option, const parts_of::option_place &place) const
    {
        if (option.name_size() == 0)
            return false;
        pb::UninterpretedOption::NamePart &name = *option.mutable_name(0);
        if (name.is_extension()) {
            name.set_name_part("." + find_extension(name.name_part(), place.scope));
            return name.name_part() != ".";
        }
        const Descriptor *own = pool.FindMessageTypeByName(place.compiled->GetTypeName());
        return (own ? own : place.compiled->GetDescriptor())->FindFieldByName(name.name_part()) !=
               nullptr;
    }

    enum option_class { CUSTOM, CONFLUENT, STANDARD, OF_RECORDS };

    static option_class class_of(const pb::UninterpretedOption &option)
    {
        const string &name = option.name(0).name_part();
        if (option.name(0).is_extension())
            return pb::HasPrefixString(name, ".confluent.") ? CONFLUENT : CUSTOM;
        return name == "packed" || name == "allow_alias" ? OF_RECORDS : STANDARD;
    }

    /* Confluent's parser does not check the values of options. If the library refuses the file, the
     * options are left out class by class. Only a wrong standard option is a flaw. */
    const FileDescriptor *build(FileDescriptorProto &copy, string &flaw)
    {
        const parts_of parts(copy);
        for (const auto &[message, scope] : parts.messages) {
            if (message->options().map_entry())
                message->mutable_options()->clear_map_entry();
        }
        if (copy.syntax() == "proto3")
            relax_proto3(parts);
        for (const parts_of::option_place &place : parts.options) {
            for (pb::UninterpretedOption &option : *place.written) {
                if (!resolve(option, place))
                    option.clear_name();
            }
            remove_options(*place.written,
                           [](const auto &option) { return option.name().empty(); });
        }
        for (int dropped = CUSTOM;;) {
            build_errors errors;
            if (const FileDescriptor *file = pool.BuildFileCollectingErrors(copy, &errors))
                return file;
            for (bool has_dropped = false; !has_dropped; dropped++) {
                if (dropped == OF_RECORDS)
                    throw refusal{PROTOBUF_MALFORMED, errors.first, errors.lacks_name};
                if (dropped == STANDARD)
                    flaw = errors.first;
                for (const parts_of::option_place &place : parts.options)
                    has_dropped |= remove_options(*place.written, [&](const auto &option) {
                        return class_of(option) == dropped;
                    });
            }
        }
    }

    /* The library lets a descriptor's group have any type, even in a circle. It has not seen the
     * maps, because it would refuse the names that Java gives their entries. */
    void check_field(const FieldDescriptor &field, const Descriptor *scope)
    {
        if (field.message_type() == nullptr)
            return;
        const Descriptor &type = *field.message_type();
        bool is_beside = type.file() == field.file() && type.containing_type() == scope;
        auto entry = entries.find(type.full_name());
        const char *fault = nullptr;
        if (field.type() == FieldDescriptor::TYPE_GROUP) {
            string name = type.name();
            pb::LowerString(&name);
            if (!is_beside || name != field.name() || entry != entries.end())
                fault = ": a group is declared by its field, and is no entry of a map";
            implied.insert(type.full_name());
        } else if (entry != entries.end()) {
            if (!is_beside || !field.is_repeated() || field.is_extension() || entry->second)
                fault = ": the entry of a map is the type of one repeated field beside it";
            else if (!has_shape_of_entry(type))
                fault = ": a map has a key, which is an integer, a bool or a string, and a value";
            entry->second = &field;
        }
        if (fault != nullptr)
            throw refusal{PROTOBUF_MALFORMED, field.full_name().substr(0, 120) + fault};
    }

    void check_fields(const Descriptor &message)
    {
        for (int i = 0; i < message.field_count(); i++)
            check_field(*message.field(i), &message);
        for (int i = 0; i < message.extension_count(); i++)
            check_field(*message.extension(i), &message);
        for (int i = 0; i < message.nested_type_count(); i++)
            check_fields(*message.nested_type(i));
    }

    static void take_types(const parts_of &declared, const parts_of &linked)
    {
        for (size_t i = 0; i < declared.fields.size(); i++) {
            FieldDescriptorProto &field = *declared.fields[i].first;
            const FieldDescriptorProto &resolved = *linked.fields.at(i).first;
            field.set_type(resolved.type());
            field.set_type_name(resolved.type_name());
            if (field.has_extendee())
                field.set_extendee(resolved.extendee());
            if (field.has_default_value())
                field.set_default_value(resolved.default_value());
        }
        for (size_t i = 0; i < declared.methods.size(); i++) {
            declared.methods[i]->set_input_type(linked.methods.at(i)->input_type());
            declared.methods[i]->set_output_type(linked.methods.at(i)->output_type());
        }
    }
};
