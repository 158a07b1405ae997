name: zabcheck gate
description: Run the model checks and trace validations of a gate file, and fail on an unexpected result
branding:
  icon: check-square
  color: green

inputs:
  file:
    description: The gate file
    default: zabcheck.toml
  arguments:
    description: Additional options for `zabcheck gate`, such as `--jobs 2 --max-memory 4G`
    default: ""
  version:
    description: A release number or Git ref of this action's repository to install, instead of the action's own revision. It needs read access to the repository, and does not work for a local action
    default: ""
  requirements:
    description: Requirements files to install for the checked code, one per line
    default: ""
  dependencies:
    description: Packages or local projects to install for the checked code, one per line
    default: ""
  python-version:
    description: The version of Python, 3.15 or later
    default: "3.15"
  cache:
    description: Whether to keep zabcheck's cache between workflow runs
    default: "true"
  sarif:
    description: Where to write SARIF, for code scanning
    default: zabcheck.sarif
  junit:
    description: Where to write JUnit XML
    default: zabcheck.xml
  evidence:
    description: The directory for the evidence of failed checks, which is uploaded as an artifact
    default: zabcheck-evidence

outputs:
  verdict:
    description: "`passed`, `failed`, `mistaken` (an invalid check or gate file) or `undecided` (inconclusive)"
    value: ${{ steps.gate.outputs.verdict }}
  sarif:
    description: The path of the SARIF report, if it was written
    value: ${{ steps.gate.outputs.sarif }}
  junit:
    description: The path of the JUnit XML report, if it was written
    value: ${{ steps.gate.outputs.junit }}
  evidence:
    description: The evidence directory, if a check failed
    value: ${{ steps.gate.outputs.evidence }}

runs:
  using: composite
  steps:
    - uses: actions/setup-python@5fda3b95a4ea91299a34e894583c3862153e4b97 # v7.0.0
      with:
        python-version: ${{ inputs.python-version }}

    - name: Install zabcheck
      shell: bash
      env:
        VERSION: ${{ inputs.version }}
        REPOSITORY: ${{ github.action_repository }}
      run: |
        # zabcheck is not on PyPI, so pip must always be given a path or a URL.
        # Where the newest z3-solver has no wheel, pip must take an older one and not compile it.
        own_version=$(sed -n 's/^__version__ = "\(.*\)"/\1/p' "$GITHUB_ACTION_PATH/src/zabcheck/__init__.py")
        if [ -n "$VERSION" ] && [ -n "$REPOSITORY" ]; then
          if [[ $VERSION =~ ^[0-9]+\.[0-9] ]]; then ref=v$VERSION; else ref=$VERSION; fi
          python -P -m pip install --only-binary=z3-solver "git+$GITHUB_SERVER_URL/$REPOSITORY@$ref"
        elif [ -z "$VERSION" ] || [ "${VERSION#v}" = "$own_version" ]; then
          python -P -m pip install --only-binary=z3-solver "$GITHUB_ACTION_PATH"
        else
          echo "::error::This local copy of the action is zabcheck $own_version. Remove the version input, or check out that version."
          exit 2
        fi

    - name: Install the dependencies of the checked code
      shell: bash
      env:
        REQUIREMENTS: ${{ inputs.requirements }}
        DEPENDENCIES: ${{ inputs.dependencies }}
      run: |
        install_lines() {
          local line arguments=()
          while IFS=$' \t\r' read -r line; do
            [ -z "$line" ] || arguments+=("$1$line")
          done
          [ ${#arguments[@]} -eq 0 ] || python -P -m pip install "${arguments[@]}"
        }
        # Two pip calls, because a requirements file with hashes rejects packages without them.
        install_lines --requirement= <<< "$REQUIREMENTS"
        install_lines "" <<< "$DEPENDENCIES"

    - name: Find the cache
      id: cache
      shell: bash
      run: |
        folder=$(python -P -c 'import platformdirs; print(platformdirs.user_cache_dir("zabcheck"))')
        echo "folder=$folder" >> "$GITHUB_OUTPUT"

    - uses: actions/cache/restore@55cc8345863c7cc4c66a329aec7e433d2d1c52a9 # v6.1.0
      if: inputs.cache == 'true'
      with:
        path: ${{ steps.cache.outputs.folder }}
        # A key can be saved only once, so each job has its own. A job prefers its latest cache to that of another.
        key: zabcheck-${{ runner.os }}-${{ github.job }}-${{ strategy.job-index }}-${{ github.run_id }}-${{ github.run_attempt }}
        restore-keys: |
          zabcheck-${{ runner.os }}-${{ github.job }}-${{ strategy.job-index }}-
          zabcheck-${{ runner.os }}-

    - name: Run the gate
      id: gate
      shell: bash
      env:
        FILE: ${{ inputs.file }}
        ARGUMENTS: ${{ inputs.arguments }}
        SARIF: ${{ inputs.sarif }}
        JUNIT: ${{ inputs.junit }}
        EVIDENCE: ${{ inputs.evidence }}
      run: |
        status=0
        # ARGUMENTS is split into words on purpose.
        # shellcheck disable=SC2086
        zabcheck gate "$FILE" --github --markdown "$GITHUB_STEP_SUMMARY" --sarif "$SARIF" --junit "$JUNIT" \
          --evidence "$EVIDENCE" $ARGUMENTS || status=$?
        case $status in 0) verdict=passed ;; 1) verdict=failed ;; 3) verdict=undecided ;; *) verdict=mistaken ;; esac
        {
          echo "verdict=$verdict"
          [ ! -e "$SARIF" ] || echo "sarif=$SARIF"
          [ ! -e "$JUNIT" ] || echo "junit=$JUNIT"
          [ ! -e "$EVIDENCE" ] || echo "evidence=$EVIDENCE"
        } >> "$GITHUB_OUTPUT"
        exit $status

    - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
      if: always() && steps.gate.outputs.evidence
      with:
        name: zabcheck-evidence-${{ github.job }}-${{ strategy.job-index }}
        path: ${{ steps.gate.outputs.evidence }}
        overwrite: "true"

    # Save after a failure too: the completed results remain valid.
    - uses: actions/cache/save@55cc8345863c7cc4c66a329aec7e433d2d1c52a9 # v6.1.0
      if: always() && inputs.cache == 'true'
      with:
        path: ${{ steps.cache.outputs.folder }}
        key: zabcheck-${{ runner.os }}-${{ github.job }}-${{ strategy.job-index }}-${{ github.run_id }}-${{ github.run_attempt }}
