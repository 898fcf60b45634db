# SPDX-License-Identifier: LGPL-2.1-or-later
# Thin: every target is a script, or a line of Meson. PREFIX= and DESTDIR= work as everywhere.

.PHONY: compiler build demo shell test stress coverage check check-all check-long check-platform lint bench format docs install uninstall deb packages clean

# A newer compiler's warnings must not stop an installation, even in a folder that `make check-all` has used.
build:
	@scripts/install-packages.sh build
	@WERROR=false scripts/build.sh build

# Only what the demo runs; `make check` goes on from there.
demo:
	@scripts/install-packages.sh build demo
	@scripts/build.sh build programs
	@python3 scripts/demo.py build

shell:
	@scripts/install-packages.sh build demo
	@scripts/build.sh build programs Headway-1.typelib $$(command -v vapigen > /dev/null && echo headway-1.vapi)
	@scripts/shell.sh

# AREA is one or more folders below tests/. Without it, the latest change selects the tests.
test:
	@scripts/test.sh $(AREA)

# The test cases that the latest change has added or edited, or all since the commit SINCE, 20 times on a busy machine.
stress:
	@scripts/install-packages.sh build check check-all packages clients
	@scripts/install-npm.sh tests/clients tests/frameworks src/clients/node || echo "stress: the npm packages are missing, so the tests that need them cannot run" >&2
	@scripts/stress.py $(if $(SINCE),--since='$(SINCE)')

coverage:
	@scripts/test.sh --coverage $(AREA)

check:
	@scripts/check.sh

check-all:
	@scripts/check.sh --all

# PART is one or more of those that `scripts/list-tests.py --parts` prints. Without it, all run.
check-long:
	@scripts/check-long.sh $(PART)

# SUITE is a release of Debian, and GOALS are the targets to make in it.
SUITE = trixie
GOALS = demo
check-platform:
	@scripts/platform.sh '$(SUITE)' env WERROR=true make $(GOALS)

bench:
	@scripts/bench.sh

lint:
	@scripts/require-node.sh
	@scripts/install-packages.sh build check check-all
	@scripts/install-npm.sh
	@scripts/run-tests.py $$(scripts/list-tests.py --suites lint)

format:
	@scripts/format.sh

# The option `site` stays on in the folder, so a later `make install` installs the site too.
docs:
	@scripts/install-packages.sh build docs
	@scripts/build.sh --site build site
	@python3 -c 'import pathlib; print("The manual is at", pathlib.Path("build/docs/site/html/index.html").resolve().as_uri())'

install:
	@scripts/install-packages.sh build
	@WERROR=false scripts/build.sh --configure build
	@scripts/install.sh build

uninstall:
	@scripts/install.sh --uninstall build

deb:
	@scripts/deb.sh

# The clients of src/clients, in build/packages.
packages:
	@scripts/require-node.sh
	@scripts/install-packages.sh packages
	@scripts/packages.sh

# These stop before they install anything if the compiler is too old. A configured folder has its own, which Meson checks.
build demo shell test stress coverage check check-all check-long bench lint docs install: compiler
compiler:
	@test -f build/build.ninja || scripts/require-compiler.sh

clean:
	@rm -rf build build-test build-asan build-clang build-release build-coverage tests/clients/node_modules tests/bench/node_modules tests/frameworks/node_modules src/clients/node/node_modules
