# SPDX-License-Identifier: LGPL-2.1-or-later
"""Scripts for bash that run once with the usual tools and once with `headway run`.

What they print is compared.

They come from the manuals of xargs, GNU parallel and nohup, and from disturbances of these uses.
SIDES defines their commands. $ONE and $LATER are for pipelines in which no subshell may
come between.
"""
import dataclasses
import os

SHARED = r"""
exec 2> errors
ok() { "$@" && echo succeeded || echo failed; }
await() { for _ in $(seq 1500); do "$@" && return; sleep 0.02; done; echo "not in time: $*"; }
said() { grep -q -e "$1" errors && echo told || echo silent; }
# Presses Ctrl-C for a script once it has made the file `begun`.
ctrl_c() {
    setsid -w bash -c "$(declare -f); echo \$\$ > group; $1" \
    | { await test -e begun; kill -INT -- -$(cat group); cat; }
}
"""
SIDES = {
    "twin": r"""
ONE= LATER=nohup RETRIES=--retries
one() { "$@"; }
feed() { "$@"; }
thrice() { "$@" > try || "$@" > try || "$@" > try; cat try; }
each() { xargs -d '\n' -n1 -P "$@"; }
each0() { xargs -0 -n1 -P "$@"; }
par() { parallel --will-cite -q "$@"; }
whole() { parallel --will-cite "$@"; }
halting() { parallel --will-cite -q --halt soon,fail=1 "$@"; }
later() { nohup "$@" > later.out 2>&1 & }
result() { wait $!; cat later.out; }
afterwards() { wait $! && xargs "$@"; }
""",
    "headway": r"""
ONE='headway run --wait --' LATER='headway run --' RETRIES=--attempts
one() { headway run --wait -- "$@"; }
feed() { headway run --wait --stdin -- "$@"; }
thrice() { headway run --wait --attempts=3 -- "$@"; }
each() { headway run --each -j "$@"; }
each0() { headway run --each --null -j "$@"; }
par() { headway run --each "$@"; }
whole() { par "$@"; }
halting() { headway run --each --halt "$@"; }
later() { id=$(headway run -- "$@"); }
result() { headway output $id --follow 2>&1; }
afterwards() { headway run --each --after=$id "$@"; }
""",
}

# Prints the highest number of jobs that have run at once.
OVERLAP = r"""sh -c 'echo 1 >> trace; sleep 0.3; echo -1 >> trace' && awk '{n += $1; if (n > most) most = n} END {print most}' trace"""

# Writes the script `trap`, which notes the signal that ends it.
TRAP = """echo 'for name in INT TERM; do trap "echo $name > signal; exit 1" $name; done
touch begun; for _ in $(seq 1500); do sleep 0.02; done' > trap"""
# Runs a program that may not lower its nice value, even as root.
UNPRIVILEGED = "prlimit --nice=0" + (
    " setpriv --bounding-set=-sys_nice" if os.geteuid() == 0 else ""
)


@dataclasses.dataclass(frozen=True)
class Scenario:
    script: str
    phrase: str | None = None  # of the entry in the manual, for a declared difference
    outcome: str | None = None  # that of Headway then
    is_slow: bool = False


SCENARIOS = {
    # A command in the foreground
    "both streams": Scenario("one sh -c 'echo out; echo err >&2'; cat errors"),
    "both streams in one place": Scenario(
        "one sh -c 'for n in 1 2 3; do echo $n; echo e$n >&2; done' 2>&1"
    ),
    "exit statuses": Scenario('for n in 0 1 77 255; do one sh -c "exit $n"; echo $?; done'),
    "killed by a signal": Scenario("one sh -c 'kill -TERM $$'; echo $?"),
    "a program that cannot start": Scenario(
        "touch plain; one ./missing; echo $?; one ./plain; echo $?"
    ),
    "a script without a first line": Scenario(
        "echo 'echo ran' > script; chmod +x script; one ./script"
    ),
    "odd arguments": Scenario(
        r"""one printf '[%s]' '' ' a b ' '*' '$HOME' '{}' '{#}' -- --wait $'x\ny'"""
    ),
    "variables, folder and umask": Scenario(
        """mkdir d; cd d; umask 027; A='x y' one sh -c 'echo "$A ${PWD##*/}"; umask'"""
    ),
    "binary output without a newline": Scenario(r"one printf 'a\0\377' | od -An -tx1"),
    "large output": Scenario("one seq 300000 | cksum"),
    "set -e stops the script": Scenario("(set -e; one false; echo went on); echo $?"),
    "a log through tee": Scenario("one bash -c 'exec > >(sleep 0.3; tee log); seq 3' | cat"),
    "a program left in the background": Scenario(
        "one sh -c '(sleep 0.1; touch late) > /dev/null 2>&1 &'; await test -e late; ls late"
    ),
    "a redirected file": Scenario(
        "seq 50000 > dump; feed gzip < dump > dump.gz; zcat dump.gz | cmp - dump && echo same"
    ),
    "a pipeline": Scenario("printf 'b\\na\\n' | feed sort | feed tr a-z A-Z", is_slow=True),
    "empty input": Scenario(": | feed wc -c"),
    "a loop that reads lines": Scenario(
        "seq 3 > list; while read -r n; do one echo $n; done < list; cat errors"
    ),
    "input that is not passed on": Scenario(
        "echo data > dump; one cat < dump; said --stdin; echo data | one cat; said --stdin",
        "`--stdin`",
        "told\ntold\n",
    ),
    "a slow pipe that is not passed on": Scenario(
        "$ONE true < <(await test -e ended); touch ended; said --stdin", "`--stdin`", "told\n"
    ),
    "a loop that reads from a pipe": Scenario(
        "seq 2 | while read -r n; do $LATER true > id; done; said --stdin"
    ),
    "a process substitution": Scenario(
        "ok one cat <(echo data); said 'process substitution'", "`<(…)`", "failed\ntold\n"
    ),
    "the nice value": Scenario("nice -n 39 $ONE nice"),
    "a nice command beside another": Scenario(
        f"""[ -z "$ONE" ] || queue='headway run --queue=nice -j2 --wait'
        {UNPRIVILEGED} nice -n 39 $queue sh -c 'touch begun; until [ -e go ]; do sleep 0.02; done' &
        await test -e begun; $queue touch go; wait; said 'nice value 19'""",
        "nice value",
        "told\n",
        is_slow=True,
    ),
    "Ctrl-C lets the command clean up": Scenario(
        f"{TRAP}; ctrl_c 'one sh trap'; await test -s signal; cat signal"
    ),
    "a command that ignores Ctrl-C": Scenario(
        """echo 'trap "" INT; touch begun; sleep 18; touch done' > deaf
        ctrl_c 'one sh deaf'; ok test -e done""",
        "SIGTERM",
        "failed\n",
        is_slow=True,
    ),
    "a closed pipe": Scenario("one yes | head -n1; echo ${PIPESTATUS[0]}"),
    "a closed output": Scenario("one echo a >&- || echo failed"),
    "Ctrl-C stops the script": Scenario(
        """export -f one; setsid -w bash -c 'echo $$ > group
                                           one sh -c "touch begun; sleep 20"; echo went on' \\
                                           | { await test -e begun; kill -INT -- -$(cat group); cat; }; echo ended"""
    ),
    "only the last attempt counts": Scenario(
        "thrice sh -c 'echo try >> tries; wc -l < tries; [ $(wc -l < tries) = 2 ]'"
    ),
    # A command in the background
    "its output is kept": Scenario("later sh -c 'echo out; sleep 0.1; echo err >&2'; result"),
    "it outlives a hangup": Scenario(
        """export -f later; setsid -w bash -c 'later sh -c "touch begun; sleep 0.5; touch done"
                                        until [ -e begun ]; do sleep 0.02; done; kill -HUP 0'; await test -e done; ls done"""
    ),
    "a pipe into the background": Scenario(
        "echo data | $LATER cat > id; said --stdin", "`--stdin`", "told\n"
    ),
    "a batch after a command that fails": Scenario(
        """later false; seq ${id:-1} | each 2 true
        touch photo; echo photo | ok afterwards rm; ls photo; said --queue""",
        "`--after`",
        "failed\nphoto\ntold\n",
        is_slow=True,
    ),
    # xargs
    "one job for each line": Scenario("seq 3 | each 1 echo item"),
    "spaces, quotes and dashes": Scenario(
        r"""printf '%s\n' 'a b' "it's" '"q"' '\n' -x | each 1 printf '[%s]'"""
    ),
    "no newline at the end": Scenario(r"printf 'a\nb' | each 1 echo"),
    "find -print0": Scenario(
        r"touch $'a\nb.c' 'c d.c'; find . -name '*.c' -print0 | sort -z | each0 1 printf '[%s]'"
    ),
    "the limit holds": Scenario(f"seq 6 | each 3 {OVERLAP}"),
    "the limit holds beside another batch": Scenario(
        f"(await test -e trace; seq 3 | each 3 true) & seq 4 | each 1 {OVERLAP}; wait"
    ),
    "a small batch does not slow down another": Scenario(
        """{ echo 0; await test -e small; seq 2; } | ok each 2 timeout 15 sh -c \\
            'touch $0; until [ $0 = 0 ] || [ -e 1 -a -e 2 ]; do sleep 0.02; done' &
        await test -e 0; echo small | each 1 touch; wait"""
    ),
    "Ctrl-C lets a batch clean up": Scenario(
        f"{TRAP}; ctrl_c 'echo trap | each 1 sh'; await test -s signal; cat signal"
    ),
    "a failure does not stop the others": Scenario(
        """seq 3 | ok each 1 sh -c 'echo $0; [ $0 != 2 ]'"""
    ),
    "a job reads no items": Scenario("""seq 2 | each 1 sh -c 'cat; echo "$0"'"""),
    "a slow writer": Scenario("{ echo a; await test -e a; echo b; } | each 2 touch; ls a b"),
    "a batch with a closed pipe": Scenario(
        "seq 300 | each 1 sh -c 'echo $0; echo >> ran; sleep 0.02' | head -n1; sleep 0.5; "
        "[ $(wc -l < ran) -lt 200 ] && echo stopped",
        is_slow=True,
    ),
    "thousands of items": Scenario("seq 3000 | each 4 echo | sort -n | cksum", is_slow=True),
    "output in one piece": Scenario(
        """seq 2 | each 2 sh -c 'echo a; touch $0; until [ -e 1 -a -e 2 ]; do sleep 0.02; done; echo b'""",
        "in one piece",
        "a\nb\na\nb\n",
    ),
    "no items": Scenario(
        ": | ok each 1 echo ran; said 'no items'", "without items", "failed\ntold\n"
    ),
    "a list from Windows": Scenario(
        r"printf '\357\273\277a\r\n\r\nb\r\n' | each 1 printf '%s|' | od -An -c",
        "CR",
        "   a   |   b   |\n",
    ),
    "status 255": Scenario("seq 2 | ok each 1 sh -c 'echo $0; exit 255'", "255", "1\n2\nfailed\n"),
    # GNU parallel
    "placeholders": Scenario(
        "printf '%s\\n' d/a.b.c plain /x/y.z 'd e/f g.h' | par -k echo {} {.} {/} {//} {/.} out/{/.}.x"
    ),
    "keeping the order": Scenario(
        "printf '%s\\n' 0.4 0 0.2 | par -k -j3 sh -c 'sleep $0; echo $0'"
    ),
    "the number of the item": Scenario("printf '%s\\n' a b c | par -k echo {#}:{}"),
    "slots": Scenario(
        "seq 6 | par -j2 sh -c 'mkdir slot{%} && sleep 0.2 && rmdir slot{%} && echo {%}' | sort -u"
    ),
    "halting": Scenario("seq 5 | ok halting -j1 sh -c 'echo $0; [ $0 != 2 ]'"),
    "halting with retries": Scenario(
        "seq 9 | ok halting -j1 $RETRIES=2 sh -c 'echo $0 >> starts; [ $0 != 2 ]'; cat starts"
    ),
    "an item in a script": Scenario(
        "echo a | ok par sh -c 'echo {}'; said 'as code'", "in a shell script", "failed\ntold\n"
    ),
    "hidden files and folders": Scenario(
        "printf '%s\\n' .rc d/ | par -k echo {.} {/}", "`.rc`", ".rc .rc\nd d\n"
    ),
    "a column": Scenario("echo a | par echo {1}; said columns", "`{1}`", "{1} a\ntold\n"),
    "a pipeline as one word": Scenario(
        "echo a | ok whole 'echo {} | cat'; said 'without a shell'",
        "without a shell",
        "failed\ntold\n",
    ),
}
