# Start with `make demo`, `make test` or `make help`. Each target installs its dependencies.

PYTHON ?= python3
VENV := .venv
BIN := $(VENV)/bin
READY := $(VENV)/.ready
LOCK := tests/requirements.lock

# Python images often disable the bytecode cache, which makes every process recompile its imports.
export PYTHONDONTWRITEBYTECODE :=

.PHONY: demo help install test again times axe-core thorough thorough-simulated thorough-live thorough-exclusive extended containers lowest newest wheels release-interface check parity upstream library-bugs bench explore oracle pinned soak lessons lessons-on-kafka format generate coverage lock docs pictures clean

##@ Start here

demo: $(READY) ## Kill a controller and a leader on real processes, then a leader in the simulator with acks=all and acks=1
	@$(BIN)/fencepost run two-elections --on local --no-report
	@printf '%s\n' '' 'Now in the simulator: a leader crashes while its followers lag.'
	@$(BIN)/fencepost run loss-by-acks --sweep --no-report
	@printf '%s\n' '' 'Next, run `. $(BIN)/activate`, and try:' \
		'  fencepost up      # start a cluster to break' \
		'  fencepost learn   # take the course'

help: ## List these targets
	@awk '/^##@ / { printf "%s%s\n", gap, substr($$0, 5); gap = "\n" } \
		/^[a-z-]+:.* ## / { name = $$1; sub(/:/, "", name); sub(/^[^#]*## /, ""); printf "  %-20s %s\n", name, $$0 }' Makefile

##@ Check a change

CHECKS := $(addprefix check.,format lint imports dependencies generated frontend types)
.PHONY: $(CHECKS)
check: $(READY) ## Formatting, lint, types, import rules, dependencies and generated code
	@$(MAKE) --no-print-directory --keep-going $(CHECKS)

check.format:
	$(BIN)/ruff format --check .
check.lint:
	$(BIN)/ruff check .
check.imports:
	$(BIN)/lint-imports
check.dependencies:
	$(BIN)/deptry cluster
check.generated:
	$(BIN)/python tests/tidy/generate_rpc.py --check
check.frontend:
	tests/frontend/check
check.types:
	$(BIN)/mypy

SHARDS ?= $(shell $(PYTHON) -c 'import os; print(min(os.cpu_count(), 8))')
test: $(READY) ## The quick tests, in one pytest process for each core
	@[ "$(SHARDS)" -ge 1 ] || { echo "SHARDS must be a positive number." >&2; exit 2; }
	seq $(SHARDS) | xargs -P $(SHARDS) -I {} $(BIN)/python -m pytest -m "not thorough" -o console_output_style=classic --shard {}/$(SHARDS)

thorough: ## Slower tests: whole simulated runs, other clients, real processes
	@$(MAKE) --no-print-directory --keep-going --jobs 1 $(addprefix thorough-,simulated live exclusive)

again: $(READY) ## Repeat only the tests, and the stages of .ci/run, whose latest result is a failure
	@$(BIN)/python -m tests.suite again

times: $(READY) ## The costliest test files of the latest runs; ARGS=--store stores the times that divide them among processes
	@$(BIN)/python -m tests.suite times $(ARGS)

# Only live tests have a limit in real time, so CI can run these on idle cores.
# With exec, the signal that ends make also reaches pytest.
thorough-simulated: $(READY) ## Part 1 of `thorough`: the tests that are not live
	exec $(BIN)/python -m pytest -m "thorough and not live and not extended and not soak" -n auto --dist worksteal $(ARGS)

# Without Node, the accessibility tests are skipped.
axe-core:
	@if command -v npm >/dev/null; then tests/frontend/install; fi

# Live tests spend much of their time waiting for timeouts, so they get more workers than a small machine has cores.
LIVE_WORKERS ?= 3
BY_FILE := -n $(LIVE_WORKERS) --dist loadfile --no-loadscope-reorder --slowest-first
thorough-live: $(READY) axe-core ## Part 2: the live tests that can run in parallel
	$(BIN)/python -m pytest -m "thorough and live and not exclusive and not extended and not soak" $(BY_FILE) $(ARGS)

EXCLUSIVE_FILES = $$(grep -rl mark.exclusive tests --include='test_*.py')
thorough-exclusive: $(READY) ## Part 3: the tests that need the machine to themselves
	$(BIN)/python -m pytest -m "exclusive and not extended and not soak" $(EXCLUSIVE_FILES)

pinned: $(READY) ## Compare whole results with the stored ones; ARGS=--rewrite-pinned stores the current ones
	$(BIN)/python -m pytest tests/pinned -m "not soak" -n auto --dist worksteal $(ARGS)

coverage: $(READY) ## Branch coverage of the quick tests that start no cluster processes
	$(BIN)/python -m pytest -m "not live and not thorough" -n auto --dist worksteal \
		--cov --cov-report=term:skip-covered --cov-report=html:build/coverage

extended: $(READY) axe-core ## Further slow cases, which .ci/run omits
	$(BIN)/python -m pytest -m "extended and not exclusive and not soak" $(BY_FILE)
	$(BIN)/python -m pytest -m "extended and exclusive and not soak" $(EXCLUSIVE_FILES)

# The Compose projects of `fencepost test` mount this environment's packages, so they need the same Python version.
SERVICE_IMAGES = postgres:15 $$($(BIN)/python -c 'import sys; print(f"python:3.{sys.version_info.minor}-slim")')
containers: $(READY) ## Build the image, and run the tests that need Docker. BUILD_ARGS are passed to `docker build`
	docker build --tag fencepost $(BUILD_ARGS) .
	for image in $(SERVICE_IMAGES); do docker image inspect $$image >/dev/null 2>&1 || docker pull $$image || exit 1; done
	FENCEPOST_JAVA_TESTS=1 $(BIN)/python -m pytest --no-skips -m "not soak" --durations=10 \
		tests/lab/targets/docker tests/service/suite/test_compose_project*.py $(ARGS)

##@ Prepare a release

LOWEST := build/venv-lowest
NEWEST := build/venv-newest
TESTS ?= -m "not live and not thorough" -n auto --dist worksteal --ignore tests/tidy
COMMAND_TESTS := tests/cli tests/tools tests/service/suite/test_suite_command.py tests/ui/test_http_api.py
TEST_TOOLS := pytest pytest-timeout pytest-xdist hypothesis httpx httpx2 'kafka-python[snappy]' 'confluent-kafka[avro,json,protobuf,schemaregistry]' playwright \
	ipykernel nbclient pandas
define test_environment
	$(1)/bin/python -m pytest $(TESTS)
	$(1)/bin/python -m pytest -m "live and not thorough" -n 2 --dist loadfile
	$(1)/bin/python -m pytest -m "live and thorough and not exclusive and not java and not soak" -n 2 --dist loadfile $(COMMAND_TESTS)
endef

lowest: $(READY) ## The quick tests and the live tests of each command, with the lowest versions that pyproject.toml allows
	$(BIN)/uv venv --quiet --clear --python $(BIN)/python $(LOWEST)
	$(BIN)/uv pip compile --quiet --python $(LOWEST) --resolution lowest-direct --all-extras --no-deps \
		--no-emit-package h11 --output-file $(LOWEST)/lowest.txt pyproject.toml # the tests' httpx2 needs a newer h11
	$(BIN)/uv pip install --quiet --python $(LOWEST) --editable . --requirement $(LOWEST)/lowest.txt $(TEST_TOOLS)
	$(call test_environment,$(LOWEST))

newest: $(READY) ## The same tests with the newest versions, which users get
	$(BIN)/uv venv --quiet --clear --python $(BIN)/python $(NEWEST)
	$(BIN)/uv pip install --quiet --python $(NEWEST) --upgrade --editable '.[dask,docker]' $(TEST_TOOLS)
	$(call test_environment,$(NEWEST))

wheels: $(READY) ## Check that Linux and macOS install every dependency from a wheel, with each supported Python
	$(BIN)/python -m tests.released.wheels

release-interface: $(READY) ## Store this version's commands, routes, fields and names, which the next version must keep
	$(BIN)/python -m tests.released.interface

##@ Compare with Apache Kafka

parity: $(READY) ## Send the same requests to Apache Kafka and Fencepost, and compare the responses
	PARITY=all FENCEPOST_JAVA_TESTS=1 $(BIN)/python -m pytest --timeout 3600 tests/parity tests/network
	$(BIN)/python -m tests.parity.spread
	$(BIN)/python -m tests.parity.schedules record --new 20

upstream: $(READY) ## Apache Kafka's own integration tests, on Fencepost. ARGS=--help lists the options
	$(BIN)/python -m tests.upstream $(ARGS)

lessons-on-kafka: $(READY) ## The lessons' commands with Kafka's own tools, then every lesson that Apache Kafka can run
	PARITY=lessons FENCEPOST_JAVA_TESTS=1 $(BIN)/python -m pytest --timeout 3600 tests/course/test_lesson_commands.py tests/parity/test_scenarios.py

##@ Search for bugs, and measure

library-bugs: $(READY) ## `fencepost test` on client libraries before and after ten fixes. ARGS=--help lists the options
	$(BIN)/python -m tests.library_bugs $(ARGS)

SEEDS ?= 10000
explore: $(READY) ## Random settings, steps and faults, from where the last `make explore` stopped
	$(BIN)/python -m tests.search --seeds $(SEEDS)
	$(BIN)/python -m tests.search.orders --cases 100
	first=$$(( $$(date +%s) / 60 * 200 )); $(BIN)/python -m tests.analysis.outages.test_recomputed $$first $$(( first + 200 ))

RUNS ?= 2000
oracle: $(READY) ## Compare verdicts, counts and causes with what generated applications really did
	$(BIN)/python -m tests.oracle.sweep 1 $(RUNS) --continue build/oracle-seed

MINUTES ?= 10
soak: $(READY) ## Further seeds, new examples for property-based tests, then a live cluster under kills and misbehaving clients
	$(BIN)/python -m pytest -m "soak and not live" -n auto --dist worksteal
	$(BIN)/python -m pytest -m "soak and live"
	FENCEPOST_SOAK=1 $(BIN)/python -m pytest --timeout 3600 -m "not live" -n auto $$(grep -rl hypothesis tests --include='test_*.py')
	$(BIN)/python -m tests.soak $(MINUTES)

lessons: $(READY) ## Every lesson, variant and exercise on fifty seeds, and the lessons once on real processes
	LESSON_SEEDS=50 $(BIN)/python -m pytest --timeout 3600 -n auto tests/course/test_lessons.py tests/course/test_exercises.py
	for lesson in $$(grep -L '^only: .sim.' scenarios/lessons/*.yaml); do $(BIN)/fencepost run $$lesson --on local --all-variants || exit 1; done

bench: $(READY) ## Measure speed and memory. BASELINE=/path/to/another/fencepost adds ratios against that installation
	$(BIN)/python -m tests.bench.experiments commands explore sizes up waits
	FENCEPOST_JAVA_TESTS=1 $(BIN)/python -m tests.bench
	$(BIN)/python -m tests.bench.record_cost
	$(BIN)/python -m tests.bench.production
	$(BIN)/python -m tests.bench.seeds
	$(BIN)/python -m tests.bench.overtime_cost
	$(BIN)/python -m tests.bench.search_cost
	$(BIN)/python -m tests.bench.why
	$(BIN)/python -m tests.bench.tune
	$(BIN)/python -m tests.bench.failures
	$(BIN)/python -m tests.bench.sweeps
	$(BIN)/python -m tests.bench.sequence_diagrams
	$(BIN)/python -m tests.bench.lesson_cost
	$(BIN)/python -m tests.bench.service_suite
	$(BIN)/python -m tests.bench.watched_poll
	$(BIN)/python -m tests.bench.churn
	$(BIN)/python -m tests.bench.browser
	$(BIN)/python -m tests.bench.page_sweep
	$(BIN)/python -m tests.bench.incident_picture
	$(BIN)/python tests/mutants/explore_benchmark.py
	$(BIN)/python -m tests.bench.top_once
	$(BIN)/python -m tests.bench.project_file
	$(BIN)/python -m tests.bench.growth
	FENCEPOST_JAVA_TESTS=1 $(BIN)/python -m tests.bench.containers start

##@ Maintain the checkout

install: $(READY) ## Only create .venv

format: $(READY) ## Format the code, and apply the linters' fixes
	$(BIN)/ruff format .
	$(BIN)/ruff check --fix .
	tests/frontend/check --write

generate: $(READY) ## Regenerate the gRPC code, the fault methods, and the generated parts of the manual
	$(BIN)/python tests/tidy/generate_rpc.py
	$(BIN)/python -m tests.tidy.generate

docs: $(READY) ## Build the manual in build/site; fails on a broken link
	$(BIN)/mkdocs build --config-file docs/site/mkdocs.yml

pictures: $(READY) ## Regenerate docs/pictures from a running cluster and the web UI; needs Chromium
	$(BIN)/python -m tests.pictures

lock: | $(BIN)/uv ## Update the lock file after a change to pyproject.toml; UPGRADE=--upgrade takes the newest versions
	$(BIN)/uv pip compile --quiet --universal --python-version 3.11 --no-header --no-annotate $(UPGRADE) \
		--group dev --output-file $(LOCK) pyproject.toml

define install_uv
$(PYTHON) -m venv $(VENV)
$(BIN)/python -m pip install --quiet --disable-pip-version-check uv --constraint $(LOCK)
endef

# `lock` needs only uv. The other packages may not install while the lock file is out of date.
$(BIN)/uv:
	$(install_uv)

# uv is several times as fast as pip, but it ignores pip's index settings.
PIP := "pip>=25.1"
PACKAGES := --editable . --group dev --constraint $(LOCK)
$(READY): pyproject.toml $(LOCK)
	@echo "Installing Fencepost and its test dependencies into $(VENV) (first time only)."
	$(install_uv)
	$(BIN)/uv pip install --quiet --python $(BIN)/python $(PIP) $(PACKAGES) \
		|| { $(BIN)/python -m pip install -qq $(PIP) && $(BIN)/python -m pip install -qq $(PACKAGES); }
	touch $(READY)

clean: ## Remove the virtual environment, the build directory and saved runs
	rm -rf $(VENV) build *.egg-info runs
