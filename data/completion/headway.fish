# SPDX-License-Identifier: LGPL-2.1-or-later
# Fish completion for headway(1). Commands and options are read from the output of --help-all, so
# they match the installed program and are described in the user's language.

# The names in the first column of a table that headwayd returns within a second.
function __headway_names
    timeout 1 $argv 2>/dev/null </dev/null | tail -n +2 | string replace -r ' .*' ''
end

function __headway_values --argument-names option typed
    switch $option
        case --by
            string join \n principal topic
        case --state
            string join \n waiting running retrying done failed cancelled unknown
        case --eviction
            string join \n oldest fair
        case --from
            if contains -- bridge (commandline -opc)
                string join \n session system
            else
                string join \n oldest now
            end
        case --mode
            string join \n stream routed broadcast
        case --on-error
            string join \n continue deny
        case --phase
            string join \n post pre
        case --storage
            string join \n memory durable cluster
        case --via
            string join \n stream signals receive
        case --ring-eviction
            string join \n fair oldest
        case --when-full
            string join \n drop refuse
        case '--*-file'
            __fish_complete_path $typed
        case '*'
            return 1
    end
    return 0
end

function __headway_complete
    set -l words (commandline -opc)
    set -l current (commandline -ct)
    set -l previous $words[-1]
    set -l program $words[1]
    set -l connection
    set -l arguments

    while set -e words[1]; and set -q words[1]
        switch $words[1]
            case --
                if contains -- "$arguments[1]" work handle run
                    set -e words[1]
                    complete -C (string join ' ' -- (string escape -- $words) "$current")
                    return
                end
            case --session --system '--bus-address=*' '--http=*' '--token-file=*' '--ca-file=*'
                set -a connection $words[1]
            case --bus-address --http --token-file --ca-file
                set -a connection $words[1..2]
                set -e words[1]
            case -n -j --queue --parallel --attempts --again --at --in --after --priority --continue
                test "$arguments[1]" = create; or set -e words[1]
            case '-*'
            case '*'
                if test "$arguments[1]" = run
                    complete -C (string join ' ' -- (string escape -- $words) "$current")
                    return
                end
                set -a arguments $words[1]
        end
    end

    if string match -q -- '--*=*' "$current"
        set -l parts (string split -m 1 = -- $current)
        __headway_values $parts | string replace -r -- '^' $parts[1]=
    else if string match -q -- '-*' "$current"
        $program $arguments[1] --help-all 2>/dev/null | string replace -rf -- '^  (?:-[a-z], )?(--[a-z-]+=?)\S* +' '$1\t'
    else if not __headway_values $previous "$current"
        switch (count $arguments)" $arguments"
            case '0 ' '1 help'
                $program --help 2>/dev/null | string replace -rf '^  ([a-z]+)  +' '$1\t'
            case '1 token'
                string join \n create generate list renew revoke
            case '1 group'
                string join \n list failed retry discard delete
            case '1 run'
                complete -C "$current"
            case '1 backup'
                __fish_complete_path $current
            case '1 '{pub,sub,log,get,output,work,jobs,wait,cancel,retry,handle,scheduled,bridge,set,info,close,ticket} '2 group *'
                __headway_names $program $connection buses
            case '2 work *' '3 group '{set,pause,resume,failed,retry,discard,delete}' *'
                __headway_names $program $connection group list $arguments[-1]
        end
    end
end

complete -c headway -f -a '(__headway_complete)'
