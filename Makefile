PYTHON ?= python3
SCOPE ?=
ARGS ?=

# .venv holds the locked packages and an editable installation.
DEV := .venv/bin/python
# Where the newest z3-solver has no wheel, as on ARM with an older glibc, pip must take an older one and not compile it.
PIP_INSTALL := --disable-pip-version-check -q install --only-binary z3-solver
# The lock files are complete. With dependencies, an old pip looks for the newest version of a package with extras.
LOCKED := --no-deps --require-hashes -r
# uv does not read the variables that confine pip to a folder of packages.
UV_SOURCE := $(if $(PIP_NO_INDEX),--no-index $(addprefix --find-links=,$(PIP_FIND_LINKS)))
# Installs the lock file $< into the environment of $@. uv is several times faster, but ignores the index in pip.conf.
INSTALL = .venv/bin/uv pip install -q --python $(@D) $(UV_SOURCE) --only-binary z3-solver $(LOCKED) $< 2>$(@D)/uv.log || \
	{ echo "note: installing with pip, because uv failed; see $(@D)/uv.log" >&2; \
	$(DEV) -m pip --python $(@D) $(PIP_INSTALL) --no-compile $(LOCKED) $<; }
SOURCES := $(shell find -L src -name '*.py' -o -name '*.[ch]' -o -name '*.json' -o -name '*.html' -o -name '*.css' -o -name '*.js') pyproject.toml setup.py MANIFEST.in
CORE_SOURCES := $(wildcard checker/csrc/*.[ch] checker/csrc/*/*.[ch] src/zabcheck/formats/disk/csrc/*.[ch]) pyproject.toml setup.py
EXTENSIONS := checker/_core*.so src/zabcheck/formats/disk/_native*.so

# Without cached bytecode, each of the tests' subprocesses would compile zabcheck again.
unexport PYTHONDONTWRITEBYTECODE

# Spaces are escaped with a backslash, which works in targets and in the shell.
SPACE := $() $()
CLIENTS := $(subst $(SPACE),\ ,$(or $(XDG_CACHE_HOME),$(HOME)/.cache))/zabcheck/clients

.PHONY: verify check gate test test-code test-sweeps test-system test-all rewrite test-refinement test-servers test-conformance test-simulation test-walks test-clients test-projects test-oldest-kazoo zookeeper-jars spark fuzz newest lock lint lint-macos docs dist sanitize sanitize-address sanitize-thread bench clean
.NOTPARALLEL:

check: .venv/tests  ## the standard suite; with SCOPE, the model zab with those options
	@.venv/bin/zabcheck check $(if $(SCOPE),zab $(SCOPE))

verify: .venv/tests  ## a minute of searches, a replay and a validation, on one screen
	@$(DEV) scripts/verify.py

gate: .venv/tests  ## this repository's own gate, zabcheck.toml
	$(DEV) -m zabcheck gate --no-cache

SERVER_WORKERS ?= 2
SPREAD := -n auto --dist worksteal --durations 10
# Each worker collects only its own files; see tests/shards.py. A restarted worker would get other files.
QUICK := -n auto --dist each --max-worker-restart 0 --no-header --tier=quick
# Each file stays in one worker, so that its shared servers start once.
SERVERS := -n $(SERVER_WORKERS) --dist loadfile --durations 10 -m servers

test: .venv/tests  ## the quick tests
	$(DEV) -m pytest $(QUICK) $(ARGS)

test-code test-sweeps test-system: test-%: .venv/tools  ## the tests of one part of CI, except those with servers
	$(DEV) -m pytest $(SPREAD) --tier=$* -m "not servers" $(ARGS)

# The server tests often wait, so the others run beside them at a lower priority, and print first.
# pytest exits with 5 if it selects nothing, which is an error only if both runs do.
test-all: .venv/tools  ## all tests; with ARGS=tests/traces, all those of one package
	@log=$$(mktemp); $(DEV) -m pytest $(SERVERS) $(ARGS) >"$$log" 2>&1 & \
	nice $(DEV) -m pytest $(SPREAD) -m "not servers" $(ARGS); first=$$?; \
	wait $$!; second=$$?; cat "$$log"; rm "$$log"; \
	case $$first$$second in 00 | 05 | 50) ;; *) exit 1 ;; esac

# Too long for CI; it needs 5 GB.
test-refinement: .venv/tests  ## refinement with two crashes and two writes
	$(DEV) -m zabcheck refine failover --election abstract --crashes 2 --transactions 2

# Other golden cases read the files that these tests generate.
REWRITE_FIRST := tests/conformance/builds/test_generate.py tests/traces/ingest/test_bundled.py tests/gate/test_schema.py \
	tests/docs/test_recordings.py tests/docs/test_reference.py

rewrite: .venv/tools  ## regenerate every recorded and generated file; read the diff afterwards
	$(DEV) -m pytest -q --rewrite -m golden $(REWRITE_FIRST)
	$(DEV) -m pytest -q --rewrite -m golden -rsfE $(SPREAD) $(addprefix --ignore=,$(REWRITE_FIRST)) $(ARGS)

test-servers: .venv/tools  ## reference and Apache servers under kills and partitions
	$(DEV) -m pytest $(SERVERS) $(ARGS)

test-conformance: .venv/tests  ## the stored traces on Apache's releases; ARGS=--help lists the options
	$(DEV) -m tests.conformance.suite $(ARGS)

test-simulation: .venv/tests  ## the reference server under power loss, with fresh seeds; ARGS=--help lists the options
	$(DEV) -m tests.simulation $(ARGS)

WALK_SECONDS ?= 3600
WALK_SEED ?= $$($(DEV) -c 'import secrets; print(secrets.randbits(48))')
WALK_RESULT ?= .simulation/walks.json

# Exit code 3 also follows a stop before the first walk, an interrupt and a lack of memory, so the result decides.
test-walks: .venv/tests  ## random walks of the ZooKeeper model for an hour, with a fresh seed
	@mkdir -p $(dir $(WALK_RESULT)) && rm -f $(WALK_RESULT)
	@seed=$(WALK_SEED) && echo "seed: $$seed" && \
	$(DEV) -m zabcheck simulate $(ARGS) --seed $$seed --max-seconds $(WALK_SECONDS) --json $(WALK_RESULT); [ $$? = 3 ]
	@$(DEV) -c 'import json, sys; result = json.load(sys.stdin); walks = result["walks"]; \
	ran = walks and walks["steps"] and not walks["failed"] and "time limit" in result["reason"]; \
	sys.exit(0 if ran else "error: the walks did not run without a violation until the time limit")' <$(WALK_RESULT)

test-clients: .venv/tools $(CLIENTS)/node_modules spark  ## third-party clients
	$(DEV) -m pytest --durations 10 -rs tests/real/test_clients.py $(ARGS)

FUZZ_SCALE ?= 200

fuzz: .venv/tests  ## the fuzz tests, with FUZZ_SCALE times as many examples and a new seed
	ZABCHECK_FUZZ_SCALE=$(FUZZ_SCALE) $(DEV) -m pytest $(SPREAD) --hypothesis-profile random tests/fuzz $(ARGS)

test-projects: .venv/tests $(CLIENTS)/projects  ## model check the kazoo code of eight projects
	$(DEV) -m tests.real.projects $(CLIENTS)/projects $(ARGS)

# zabcheck recognizes an installed package by the name of its folder.
OLDEST_KAZOO := .venv/oldest-kazoo/site-packages
KAZOO_TESTS := $(addprefix tests/testing/kazoo/,test_kazoo_release.py test_kazoo.py test_own_clients.py) \
	tests/cli/ensemble/test_function_workload.py::test_correct_code_conforms_and_leaves_no_znodes

test-oldest-kazoo: .venv/tests $(OLDEST_KAZOO)  ## checks of kazoo code, with the oldest kazoo that pyproject.toml allows
	PYTHONPATH="$(CURDIR)/$(OLDEST_KAZOO)" ZABCHECK_KAZOO=oldest $(DEV) -m pytest -q -m "not long" $(KAZOO_TESTS) $(ARGS)

$(OLDEST_KAZOO): requirements/oldest-kazoo.txt .venv/packages
	rm -rf $@
	$(DEV) -m pip $(PIP_INSTALL) --target $@ $(LOCKED) $<

newest:  ## the same as `make test`, with the newest packages instead of the locked ones
	rm -rf .venv-newest
	$(PYTHON) -m venv .venv-newest
	.venv-newest/bin/python -m pip $(PIP_INSTALL) -e .[test]
	.venv-newest/bin/python -m pytest $(QUICK) $(ARGS)

lint: .venv/tools
	$(DEV) -m ruff check
	$(DEV) -m ruff format --check
	$(DEV) -m mypy --platform linux

lint-macos: .venv/tools  ## find calls that macOS lacks
	$(DEV) -m mypy --platform darwin --cache-dir .mypy_cache/darwin

docs: .venv-docs/installed .venv/tools  ## build the site in site/ and check its links
	.venv-docs/bin/python docs/site/pages.py .site
	$(DEV) docs/site/walkthroughs.py .site/docs/walkthroughs
	.venv-docs/bin/zensical build --strict
	.venv-docs/bin/lychee --offline --include-fragments --no-progress --root-dir "$(CURDIR)/site" 'site/**/*.html'

dist: .venv/tools  ## the source distribution, and a portable wheel built from it; needs Linux
	rm -rf build dist
	ZABCHECK_CORE=required $(DEV) -m build
	PATH="$(CURDIR)/.venv/bin:$$PATH" auditwheel repair --wheel-dir dist dist/*.whl
	rm dist/*-linux_*.whl

# These need Linux and GCC. Without --capture=sys pytest would swallow a sanitizer's report.
sanitize: sanitize-address sanitize-thread

.sanitize/address: FLAGS = -fsanitize=address,undefined -fno-sanitize-recover=all -fno-wrapv
sanitize-address: RUN = LD_PRELOAD=$$(gcc -print-file-name=libasan.so) ASAN_OPTIONS=detect_leaks=0 PYTHONMALLOC=malloc
# kazoo code runs in greenlets, whose C++ exceptions abort a preloaded ASan.
sanitize-address: MORE_TESTS = tests/fuzz/test_edited_checkpoints.py -k 'not kazoo'
.sanitize/thread: FLAGS = -fsanitize=thread
sanitize-thread: RUN = $(FIXED_ADDRESSES) LD_PRELOAD=$$(gcc -print-file-name=libtsan.so)

# The thread sanitizer of older compilers fails under the address randomization of newer kernels.
FIXED_ADDRESSES = $$(setarch -R true 2>/dev/null && echo setarch -R) env

.sanitize/address .sanitize/thread: $(SOURCES) .venv/tools
	rm -rf build $@
	CC=gcc ZABCHECK_CORE=required ZABCHECK_CFLAGS="-g -O1 -fno-omit-frame-pointer $(FLAGS)" \
		$(DEV) -m pip $(PIP_INSTALL) --no-build-isolation --no-deps --target $@ .

# A sanitizer's own memory would reach this test's limit too early.
MEMORY_TEST := tests/checker/exploration/test_liveness.py::test_liveness_is_undecided_if_the_graph_exceeds_the_memory_limit

sanitize-address sanitize-thread: sanitize-%: .sanitize/%
	$(RUN) PYTHONPATH=.sanitize/$* $(DEV) -m pytest -m 'not long' --deselect $(MEMORY_TEST) -o pythonpath= --capture=sys tests/checker/native_engine/test_bfs.py tests/checker/native_engine/test_block_selection.py tests/checker/native_engine/test_row_classes.py tests/checker/native_engine/test_wide_choices.py tests/checker/native_engine/test_distributed_core.py tests/checker/native_engine/test_liveness_graph.py tests/checker/exploration/test_liveness.py tests/checker/exploration/test_fairness.py tests/fuzz/test_native_disks.py tests/traces/readers/test_native_disks.py $(MORE_TESTS) $(ARGS)

# These are run by name. The first line scores accuracy, and the second needs other tools, root or a package index.
NOT_IN_BENCH := early_mutants failover mutation recall release_search suite_order walk_branches walk_bugs walk_mutants \
	capture histories installation two_ranks
BENCHMARKS := $(filter-out $(NOT_IN_BENCH:%=benchmarks/%.py),$(sort $(wildcard benchmarks/[!_]*.py)))

bench: .venv/tools  ## the benchmarks of speed
	@failed=; for script in $(BENCHMARKS); do echo "=== $$script"; $(DEV) $$script || failed="$$failed $$script"; done; \
	[ -z "$$failed" ] || { echo "error: these benchmarks failed:$$failed" >&2; exit 1; }

clean:
	rm -rf .venv .venv-docs .venv-newest .sanitize .simulation .verify .site site build dist .cache .coverage .hypothesis .mypy_cache .pytest_cache .ruff_cache
	rm -rf src/*.egg-info $(EXTENSIONS)
	find . -name __pycache__ -prune -exec rm -rf {} +

# Fails before pip starts if the native engine cannot be built. setuptools chooses the compiler in the same way.
define REQUIRE_TOOLS
@config() { $(PYTHON) -c "import sysconfig; print(sysconfig.get_config_var('$$1'))"; }; \
missing() { printf '%s\n' >&2 "error: $$1" "hint: install the build tools, then run make again" \
	"  Debian, Ubuntu: sudo apt-get install build-essential python3-dev python3-venv" \
	"  Fedora:         sudo dnf install gcc python3-devel" \
	"  macOS:          xcode-select --install"; exit 1; }; \
$(PYTHON) -c 'import sys; sys.exit(sys.version_info < (3, 15))' || \
	{ echo "error: $(PYTHON) is not Python 3.15 or later; choose another with make PYTHON=PATH" >&2; exit 1; }; \
$(PYTHON) -c 'import ensurepip, venv' 2>/dev/null || missing "$(PYTHON) cannot create a virtual environment"; \
cc=$${CC:-$$(config CC)}; \
$$cc -std=c23 -fsyntax-only -include stdio.h -xc /dev/null 2>/dev/null || missing "the C compiler '$$cc' is missing or does not support C23"; \
[ -e "$$(config INCLUDEPY)/Python.h" ] || missing "the Python headers are missing"
endef

# The clients that no distribution packages, pinned in tests/real/clients/. Spark comes from pyspark.
$(CLIENTS)/node_modules: tests/real/clients/package-lock.json
	mkdir -p $(CLIENTS)
	cp tests/real/clients/package*.json $(CLIENTS)
	npm ci --no-audit --no-fund --prefix $(CLIENTS)
	@touch "$@"

zookeeper-jars: .venv/tests  ## Apache's releases from Maven Central: RELEASES="3.7.2 3.9.2", or those that CI uses
	@$(DEV) -m tests.real.jars $(RELEASES) $(ARGS)

# The pin is compared by content, so that a fresh clone does not download 450 MB again.
spark: .venv/tests
	@cmp -s tests/real/clients/spark.txt $(CLIENTS)/jars/spark.txt || $(MAKE) -B $(CLIENTS)/jars

$(CLIENTS)/jars:
	rm -rf "$@" $(CLIENTS)/download
	$(DEV) -m pip -q download --no-cache-dir --no-deps --no-build-isolation --require-hashes -r tests/real/clients/spark.txt -d $(CLIENTS)/download
	cd $(CLIENTS)/download && archive=$$(echo pyspark-*.tar.gz) && tar -xzf $$archive -C .. --strip-components 2 $${archive%.tar.gz}/deps/jars
	rm -r $(CLIENTS)/download
	cp tests/real/clients/spark.txt "$@"

$(CLIENTS)/projects: requirements/projects.txt
	rm -rf "$@"
	$(DEV) -m pip $(PIP_INSTALL) --no-deps --target "$@" -r $<
	@touch "$@"

.venv/packages: requirements/test.txt requirements/uv.txt
	$(REQUIRE_TOOLS)
	@[ -d src/zabcheck/checker ] || { printf '%s\n' >&2 "error: make needs the symbolic links in src/zabcheck, which this copy lacks" \
		"hint: clone with 'git clone -c core.symlinks=true', or install with pip as in docs/install.md"; exit 1; }
	@echo "Installing the locked packages into .venv" >&2
	@$(PYTHON) -m venv .venv
	@$(DEV) -m pip $(PIP_INSTALL) --only-binary uv $(LOCKED) requirements/uv.txt 2>/dev/null || true
	@$(INSTALL)
	@touch $@

# Debug information would take a sixth of the compiler's time. ZABCHECK_CFLAGS=-g restores it.
# A newer command comes from `pip install .`, whose copy would hide later edits.
.venv/tests: .venv/packages $(CORE_SOURCES) $(wildcard .venv/bin/zabcheck)
	@echo "Compiling zabcheck" >&2
	@rm -f $(EXTENSIONS)
	@ZABCHECK_CORE=required ZABCHECK_CFLAGS="-g0 $$ZABCHECK_CFLAGS" $(DEV) -m pip $(PIP_INSTALL) --no-build-isolation --no-deps -e .
	@touch $@

.venv/tools: requirements/dev.txt .venv/tests
	@$(INSTALL)
	@touch $@

.venv-docs/installed: requirements/docs.txt .venv/packages
	$(PYTHON) -m venv --without-pip .venv-docs
	@$(INSTALL)
	@touch $@

# The lock files must not contain an index URL or a local path.
LOCK := .venv/bin/uv pip compile -q --no-config --upgrade --universal --generate-hashes --no-header --no-annotate

lock: .venv/tools  ## upgrade the pinned versions
	$(LOCK) pyproject.toml --extra dev -o requirements/dev.txt
	$(LOCK) pyproject.toml --extra test -c requirements/dev.txt -o requirements/test.txt
	echo uv | $(LOCK) - -c requirements/dev.txt -o requirements/uv.txt
	grep -o 'kazoo>=[0-9.]*' pyproject.toml | $(LOCK) - --resolution lowest-direct -o requirements/oldest-kazoo.txt
	$(LOCK) --group docs -o requirements/docs.txt
