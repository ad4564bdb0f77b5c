#compdef topicfs
# SPDX-License-Identifier: Apache-2.0
# Completion of topicfs(1): options, configuration keys, mount options, files.
_topicfs_keys() {
    local -a keys
    keys=(${(f)"$(topicfs --help=config 2> /dev/null | sed -n '/^[a-z]/p')"})
    compadd -S = -- $keys
}

if [[ $words[2] == backup && $CURRENT == 3 && $PREFIX != -* ]]; then
    compadd status now restore list verify forget
    return
fi

if [[ $words[2] == mirror && $CURRENT -ge 3 ]]; then
    if [[ $PREFIX == -* ]]; then
        compadd -- $(topicfs mirror --help 2> /dev/null | grep -o -- '--[a-z-]*')
    elif [[ $CURRENT == 3 ]]; then
        compadd start set list settings status pause switch rewind remove
    else
        _files
    fi
    return
fi

if [[ $words[2] == set-aside && $CURRENT -ge 3 ]]; then
    if [[ $PREFIX == -* ]]; then
        compadd -- $(topicfs set-aside --help 2> /dev/null | grep -o -- '--[a-z-]*')
    elif [[ $CURRENT == 3 ]]; then
        compadd list restore discard
    fi
    return
fi

_arguments -s \
    '(-f --foreground)'{-f,--foreground}'[stay in the foreground]' \
    '(-c --config)'{-c+,--config=}'[read the configuration from this file]:file:_files' \
    '*--override=[set one configuration key]:key:_topicfs_keys' \
    '(1)--no-mount[serve the Kafka port only]' \
    '*'{-o+,--options=}'[options of the mount]:option:(acks=all acks=1 acks=0 timeo= isolation=read_committed
        isolation=read_uncommitted internal=show internal=hide allow_other noallow_other ro crlf=strip crlf=keep
        rmdir=any rmdir=empty inotify=on inotify=off nonempty)' \
    '--confirm=[with recover: carry out the plan that printed this code]:code: ' \
    '--diagnose=[write what a bug report needs into this file]:file:_files' \
    '(- 1)--help=-[print the options, every configuration key, or every warning]::subject:(config reports)' \
    '(- 1)--version[print the version]' \
    '1:mount point:_directories'
