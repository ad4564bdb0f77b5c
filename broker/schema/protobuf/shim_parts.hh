/* SPDX-License-Identifier: Apache-2.0 */
/* Part of shim.cc: the declarations of a file in flat lists. A copy of the file gives the same
 * order. */

using option_list = pb::RepeatedPtrField<pb::UninterpretedOption>;
using message_list = pb::RepeatedPtrField<DescriptorProto>;

string joined(const string &scope, const string &name)
{
    return scope.empty() ? name : scope + "." + name;
}

string camel_case(const string &name, bool starts_upper)
{
    string result;
    char before = starts_upper ? '_' : ' ';
    for (char letter : name) {
        if (letter != '_')
            result += before == '_' ? static_cast<char>(toupper(letter & 0x7f)) : letter;
        before = letter;
    }
    return result;
}

class parts_of
{
  public:
    /* Each with the full name of the message or package around it. */
    template <typename Part> using scoped = vector<std::pair<Part *, string>>;
    scoped<DescriptorProto> messages;
    scoped<FieldDescriptorProto> fields; /* And extensions. */
    scoped<pb::EnumDescriptorProto> enums;
    vector<pb::MethodDescriptorProto *> methods;

    struct option_place {
        const pb::Message *compiled;
        option_list *written;
        string scope;
    };
    vector<option_place> options;

    explicit parts_of(FileDescriptorProto &file)
    {
        add_scope(file, *file.mutable_message_type(), file.package());
        for (pb::ServiceDescriptorProto &service : *file.mutable_service()) {
            add_options(service, file.package());
            for (pb::MethodDescriptorProto &method : *service.mutable_method()) {
                methods.push_back(&method);
                add_options(method, file.package());
            }
        }
    }

  private:
    template <typename Part> void add_options(Part &part, const string &scope)
    {
        if (part.has_options())
            options.push_back(
                {&part.options(), part.mutable_options()->mutable_uninterpreted_option(), scope});
    }

    void add_fields(pb::RepeatedPtrField<FieldDescriptorProto> &list, const string &scope)
    {
        for (FieldDescriptorProto &field : list) {
            fields.emplace_back(&field, scope);
            add_options(field, scope);
        }
    }

    template <typename Parent>
    void add_scope(Parent &parent, message_list &nested, const string &scope)
    {
        add_options(parent, scope);
        add_fields(*parent.mutable_extension(), scope);
        for (pb::EnumDescriptorProto &type : *parent.mutable_enum_type()) {
            enums.emplace_back(&type, scope);
            add_options(type, scope);
            for (pb::EnumValueDescriptorProto &constant : *type.mutable_value())
                add_options(constant, scope);
        }
        for (DescriptorProto &message : nested) {
            const string name = joined(scope, message.name());
            messages.emplace_back(&message, scope);
            add_fields(*message.mutable_field(), name);
            for (pb::OneofDescriptorProto &oneof : *message.mutable_oneof_decl())
                add_options(oneof, name);
            for (DescriptorProto::ExtensionRange &range : *message.mutable_extension_range())
                add_options(range, name);
            add_scope(message, *message.mutable_nested_type(), name);
        }
    }
};

/* Returns whether it removed any. */
template <typename Test> bool remove_options(option_list &options, const Test &is_removed)
{
    int count = options.size();
    options.erase(std::remove_if(options.begin(), options.end(), is_removed), options.end());
    return options.size() < count;
}

/* Empty for a custom option. */
string standard_name(const pb::UninterpretedOption &option)
{
    return option.name_size() == 1 && !option.name(0).is_extension() ? option.name(0).name_part()
                                                                     : "";
}
