# SPDX-License-Identifier: Apache-2.0
# Completion of topicfs(1): options, configuration keys, mount options, files.
_topicfs() {
    local word=${COMP_WORDS[COMP_CWORD]} before=${COMP_WORDS[COMP_CWORD - 1]}
    [ "$word" != = ] || word=
    if [ "$before" = = ]; then before=${COMP_WORDS[COMP_CWORD - 2]}; fi
    if [ "${COMP_WORDS[1]}" = backup ] && [ "$COMP_CWORD" -eq 2 ] && [[ $word != -* ]]; then
        mapfile -t COMPREPLY < <(compgen -W 'status now restore list verify forget' -- "$word")
        return
    fi
    if [ "${COMP_WORDS[1]}" = backup ] && [[ $word == -* && ${COMP_WORDS[2]} =~ ^[a-z]+$ ]]; then
        mapfile -t COMPREPLY < <(compgen -W "$(topicfs backup "${COMP_WORDS[2]}" --usage 2> /dev/null | grep -o -- '--[a-z-]*')" -- "$word")
        return
    fi
    if [ "${COMP_WORDS[1]}" = mirror ] && [ "$COMP_CWORD" -ge 2 ]; then
        if [[ $word == -* ]]; then
            mapfile -t COMPREPLY < <(compgen -W "$(topicfs mirror --help 2> /dev/null | grep -o -- '--[a-z-]*')" -- "$word")
        elif [ "$COMP_CWORD" -eq 2 ]; then
            mapfile -t COMPREPLY < <(compgen -W 'start set list settings status pause switch rewind remove' -- "$word")
        else
            compopt -o default
        fi
        return
    fi
    if [ "${COMP_WORDS[1]}" = set-aside ] && [ "$COMP_CWORD" -ge 2 ]; then
        if [[ $word == -* ]]; then
            mapfile -t COMPREPLY < <(compgen -W "$(topicfs set-aside --help 2> /dev/null | grep -o -- '--[a-z-]*')" -- "$word")
        elif [ "$COMP_CWORD" -eq 2 ]; then
            mapfile -t COMPREPLY < <(compgen -W 'list restore discard' -- "$word")
        fi
        return
    fi
    if [ "${COMP_WORDS[1]}" = mount ] && [ "$before" = -o ]; then
        mapfile -t COMPREPLY < <(compgen -W 'write sizes bg compat config= registry= timeo= rmdir=any allow_other' -- "$word")
        return
    fi
    case $before in
    --override)
        mapfile -t COMPREPLY < <(compgen -S = -W "$(topicfs --help=config 2> /dev/null | sed -n '/^[a-z]/p')" -- "$word")
        compopt -o nospace
        ;;
    -o | --options)
        mapfile -t COMPREPLY < <(compgen -W 'acks=all acks=1 acks=0 timeo= isolation=read_committed isolation=read_uncommitted
            internal=show internal=hide allow_other noallow_other ro crlf=strip crlf=keep
            rmdir=any rmdir=empty inotify=on inotify=off nonempty' -- "$word")
        ;;
    -c | --config | --diagnose)
        compopt -o filenames # Quotes what a name has that the shell would run or split.
        mapfile -t COMPREPLY < <(compgen -f -- "$word")
        ;;
    *)
        case $word in
        -*) mapfile -t COMPREPLY < <(compgen -W '-c -f -o --config= --confirm= --diagnose= --foreground --no-mount --override= --options= --help --help=config --help=reports --version' -- "$word") ;;
        *)
            compopt -o filenames
            mapfile -t COMPREPLY < <(compgen -d -- "$word")
            ;;
        esac
        ;;
    esac
}
complete -F _topicfs topicfs
