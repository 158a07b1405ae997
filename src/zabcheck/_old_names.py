"""The table of released module paths and top-level names that `_import_hook` keeps importable.

Each old path maps to the current path and to the module's renamed top-level names, written ``old=new``, or
``old=path:new`` if the name now lives in another module. A package is listed if one of its modules moved. Never remove
an entry.

Every command loads this table, so the names are one string per module, which is parsed only on lookup.
"""

OLD_NAMES: dict[str, tuple[str, str]] = {
    "zabcheck.api": (
        "zabcheck.api",
        (
            "ENSEMBLE=ENSEMBLE_FIELDS answer=run_and_explain question=prepare_query "
            "takes_ensemble=accepts_zoo_cfg"
        ),
    ),
    "zabcheck.checker": ("zabcheck.checker", ""),
    "zabcheck.checker.blocks": (
        "zabcheck.checker.native_engine.block_selection",
        (
            "AFTER=SELECT_AFTER_STATES FEW_ROWS=MIN_WASTEFUL_ROWS GROWTH=MAX_ROW_GROWTH "
            "MOST_RECORDS=MAX_RECORDS RISK=MERGE_PENALTY SAMPLE=SAMPLE_SIZE STATES_PER_ROW=MIN_STATES_PER_ROW "
            "STEEP=MIN_LEVEL_GROWTH is_wasteful=has_too_many_rows joined=select_blocks"
        ),
    ),
    "zabcheck.checker.bounds": (
        "zabcheck.checker.dsl.scope",
        (
            "flag=format_flag meets=meets_need options=list_options subject=format_subject title=format_title "
            "typed=format_flags understood=resolve_choice_aliases validate=validate_scope"
        ),
    ),
    "zabcheck.checker.class_names": ("zabcheck.checker.dsl.class_names", ""),
    "zabcheck.checker.compared": (
        "zabcheck.checker.counterexample.baseline",
        "compared=compare_with_baseline",
    ),
    "zabcheck.checker.conclusion": (
        "zabcheck.checker.exploration.verdicts",
        "BOUNDED=EXEMPT_AT_BOUND conclude=build_result",
    ),
    "zabcheck.checker.errors": (
        "zabcheck.checker.errors",
        "HERE=CHECKER_DIR calling_line=locate_caller line_of=locate_function",
    ),
    "zabcheck.checker.evaluate": (
        "zabcheck.checker.evaluation.evaluator",
        (
            "Choices=ChoiceEnumerator PlainTree=DirectAccessor ReadOnly=ReadOnlyAccessor Taken=PathStep "
            "WatchedTree=ReadReportingAccessor answer=evaluate_property asked=call_model_function "
            "blaming=attribute_errors_to broken=find_false_constraint go_on=no_poll perform=run_transition"
        ),
    ),
    "zabcheck.checker.explorer": (
        "zabcheck.checker.stepping.explorer",
        "Enabled=EnabledStep Place=PathState Sought=PathSearchResult",
    ),
    "zabcheck.checker.followed": (
        "zabcheck.checker.counterexample.lifecycle",
        "Followed=Lifecycle Moment=LifecycleEvent followed=build_lifecycle",
    ),
    "zabcheck.checker.glossary": ("zabcheck.checker.dsl.property_catalog", "ByName=AliasedDict"),
    "zabcheck.checker.growing": ("zabcheck.checker.dsl.dict_of", ""),
    "zabcheck.checker.guards": (
        "zabcheck.checker.evaluation.guards",
        "Guard=FalseGuard false_guard=find_false_guard",
    ),
    "zabcheck.checker.guess": (
        "zabcheck.checker.suggestions",
        "FEW=MAX_LISTED_NAMES NUMBER=ISSUE_NUMBER closest=format_suggestion",
    ),
    "zabcheck.checker.ignoring": (
        "zabcheck.checker.evaluation.ignored_fields",
        "Ignoring=IgnoringAccessor Unknown=IgnoredValue taken=pending_reads",
    ),
    "zabcheck.checker.interpreted": ("zabcheck.checker.exploration.bfs", ""),
    "zabcheck.checker.lasso": (
        "zabcheck.checker.counterexample.lasso",
        "Steps=GraphPath fairness=collect_fairness flaw=explain_invalid_lasso lasso_from=find_fair_lasso",
    ),
    "zabcheck.checker.layout": ("zabcheck.checker.native_engine.state_layout", ""),
    "zabcheck.checker.learning": (
        "zabcheck.checker.native_engine.table_builder",
        (
            "FIRST_VALUES=EXPECTED_SET_VALUES "
            "LATEST=zabcheck.checker.native_engine.interpreter_trial:MIN_WINDOW_STATES "
            "MOSTLY=zabcheck.checker.native_engine.miss_advice:DOMINANT_FIELD_SHARE "
            "SAMPLES=MAX_RECHECK_SAMPLES SURELY_TWICE=ALWAYS_RECHECK_COUNT Teacher=TableBuilder"
        ),
    ),
    "zabcheck.checker.live_variables": (
        "zabcheck.checker.dsl.live_variables",
        "ENDS=NO_FALLTHROUGH_OPS LOADS=LOAD_OPS STORES=STORE_OPS live_variables=compute_live_variables",
    ),
    "zabcheck.checker.liveness": (
        "zabcheck.checker.exploration.liveness",
        (
            "Graph=zabcheck.checker.counterexample.lasso:LivenessGraph "
            "LivenessGraph=zabcheck.checker.counterexample.lasso:LivenessGraph decide=check_liveness"
        ),
    ),
    "zabcheck.checker.memory": (
        "zabcheck.checker.native_engine.memory_budget",
        "PER_EVALUATION=BYTES_PER_EVALUATION RESERVE=RESERVE_BYTES SMALLEST_CORE=MIN_CORE_BYTES",
    ),
    "zabcheck.checker.model": (
        "zabcheck.checker.dsl.model",
        (
            "About=PropertyOptions Declared=Declaration Fair=FairnessSetting Follows=LifecycleSpec "
            "Kind=PropertyKind LIVENESS=LIVENESS_KINDS Violated=ViolationContext"
        ),
    ),
    "zabcheck.checker.native": (
        "zabcheck.checker.native_engine.bfs",
        (
            "CHECKPOINT_EVERY=CHECKPOINT_INTERVAL MANY=MIN_STATES_FOR_ADVICE PAUSE=MAX_CHECKPOINT_OVERHEAD "
            "PlainIsCheaper=FallBackToInterpreter"
        ),
    ),
    "zabcheck.checker.native_graph": (
        "zabcheck.checker.native_engine.liveness_graph",
        "MOST_STATES=MAX_STATES",
    ),
    "zabcheck.checker.native_walks": (
        "zabcheck.checker.native_engine.simulation",
        "NativeWalks=NativeSimulation",
    ),
    "zabcheck.checker.parts": (
        "zabcheck.checker.native_engine.set_partitioning",
        "MORE=GROWTH_FACTOR MOST=MAX_PARTS Parted=PartitionedSchema",
    ),
    "zabcheck.checker.payoff": (
        "zabcheck.checker.native_engine.fallback",
        (
            "FEW=MIN_SAMPLE_STATES OFTEN=HIGH_MISS_RATE Payoff=FallbackMonitor SOON=GRACE_SECONDS "
            "STEADY=STEADY_RATIO"
        ),
    ),
    "zabcheck.checker.persistence": ("zabcheck.checker.native_engine.persistence", ""),
    "zabcheck.checker.persistence.cache": ("zabcheck.checker.native_engine.persistence.cache", ""),
    "zabcheck.checker.persistence.checkpoint": ("zabcheck.checker.native_engine.persistence.checkpoint", ""),
    "zabcheck.checker.persistence.files": ("zabcheck.checker.native_engine.persistence.files", ""),
    "zabcheck.checker.persistence.loaded_code": (
        "zabcheck.checker.native_engine.persistence.loaded_code",
        "",
    ),
    "zabcheck.checker.persistence.resume": ("zabcheck.checker.native_engine.persistence.resume", ""),
    "zabcheck.checker.persistence.tables": ("zabcheck.checker.native_engine.persistence.tables", ""),
    "zabcheck.checker.persistence.verification": (
        "zabcheck.checker.native_engine.persistence.verification",
        "",
    ),
    "zabcheck.checker.plain_graph": (
        "zabcheck.checker.exploration.liveness_graph",
        "END=SINK PlainGraph=InterpretedGraph",
    ),
    "zabcheck.checker.proof": ("zabcheck.checker.proof", ""),
    "zabcheck.checker.proof.compiling": (
        "zabcheck.checker.proof.formula_compiler",
        (
            "Bound=BoundVariables places=compile_update predicate=compile_predicate "
            "witness=compile_witness_search"
        ),
    ),
    "zabcheck.checker.proof.counterexample": (
        "zabcheck.checker.proof.counterexample",
        "MOST=MAX_SORT_SIZE numbered=name_by_index refutation=extract_refutation smallest=minimize_model",
    ),
    "zabcheck.checker.proof.finite": (
        "zabcheck.checker.proof.finite_model",
        (
            "Moment=ExecutedStep initial=build_initial_structure play=run_script "
            "replayed=replay_until_violation taken=resolve_step"
        ),
    ),
    "zabcheck.checker.proof.formula": (
        "zabcheck.checker.proof.formula",
        "listed=format_application nested=format_operand parts_of=flatten relations_of=find_relations",
    ),
    "zabcheck.checker.proof.obligations": (
        "zabcheck.checker.proof.obligations",
        "IMPLIED=SAFETY_STAGE INITIAL=INITIAL_STAGE obligations=generate_obligations",
    ),
    "zabcheck.checker.proof.proving": (
        "zabcheck.checker.proof.prover",
        (
            "Effort=SolverLimits FEW=SMALL_SORT_SIZE RLIMIT=DEFAULT_RLIMIT SHARES=ATTEMPT_BUDGET_SHARES "
            "chosen=select_obligations"
        ),
    ),
    "zabcheck.checker.proof.refinement": (
        "zabcheck.checker.proof.refinement",
        (
            "CLAIM=REFINEMENT_PROPERTY Pair=StatePair Reason=RefinementMismatch "
            "follow_run=check_refinement_of_run walk_refinement=check_refinement_randomly"
        ),
    ),
    "zabcheck.checker.proof.result": (
        "zabcheck.checker.proof.result",
        "Judged=ObligationResult Misstep=RefinementViolation Rows=NamedTuples",
    ),
    "zabcheck.checker.proof.smtlib": (
        "zabcheck.checker.proof.smtlib",
        "file_name=make_file_name script=format_script",
    ),
    "zabcheck.checker.proof.solving": (
        "zabcheck.checker.proof.solver",
        "Budget=SolverBudget Language=Z3Encoder Solved=SolverResult Values=Bindings",
    ),
    "zabcheck.checker.proof.theory": (
        "zabcheck.checker.proof.theory",
        (
            "Named=NamedFormula Step=TransitionBuilder Transition=TheoryTransition "
            "sentence_and_reason=split_docstring transition=build_transition"
        ),
    ),
    "zabcheck.checker.question": (
        "zabcheck.checker.exploration.query",
        "Question=Query question=build_query values_set=collect_explicit_values",
    ),
    "zabcheck.checker.quorum_systems": (
        "zabcheck.checker.proof.quorum_intersection",
        "MOST_LOSSES=MAX_LOSSES analyse=analyse_quorum_system",
    ),
    "zabcheck.checker.ranks": (
        "zabcheck.checker.native_engine.mpi",
        (
            "LAUNCHERS=RANK_VARIABLES Order=ShardCall SIZES=SIZE_VARIABLES World=MpiWorld launched=detect_rank "
            "together=run_distributed"
        ),
    ),
    "zabcheck.checker.refines": (
        "zabcheck.checker.exploration.refinement_mapping",
        "REMEMBERED=SUCCESSOR_CACHE_SIZE Refines=RefinementProperty",
    ),
    "zabcheck.checker.remembered": (
        "zabcheck.checker.evaluation.memoized",
        "Effects=InstanceEffects Remembering=MemoizedEvaluator Way=Branch",
    ),
    "zabcheck.checker.rerun": (
        "zabcheck.checker.counterexample.replay",
        "Rerun=ReplayedRun rerun=replay_trace taken_again=replay_steps violated_by=build_violation_context",
    ),
    "zabcheck.checker.result": (
        "zabcheck.checker.result",
        (
            "Change=FieldChange Compared=BaselineComparison Coverage=TransitionCoverage Edge=GraphEdge "
            "Node=GraphNode Performance=ScenarioResult Replay=ReplayResult step_name=format_step_name"
        ),
    ),
    "zabcheck.checker.run": ("zabcheck.checker.run", "answer=run_query search=run_search"),
    "zabcheck.checker.saved": (
        "zabcheck.checker.native_engine.persistence.checkpoint",
        (
            "MAGIC=SIGNATURE OURS=zabcheck.checker.native_engine.persistence.files:CHECKER_CLASSES "
            "UNREADABLE=zabcheck.checker.native_engine.persistence.files:UNPICKLING_ERRORS "
            "key=zabcheck.checker.native_engine.persistence.tables:make_table_key "
            "load_tables=zabcheck.checker.native_engine.persistence.tables:load_tables "
            "store_tables=zabcheck.checker.native_engine.persistence.tables:store_tables"
        ),
    ),
    "zabcheck.checker.script": ("zabcheck.checker.stepping.scenario", "MOST_STEPS=MAX_LET_STEPS"),
    "zabcheck.checker.search": (
        "zabcheck.checker.exploration.problem",
        (
            "Found=PropertyHit MOST_WORKERS=MAX_WORKERS REPORT_EVERY=POLL_INTERVAL Stop=StopSearch "
            "Tally=SearchStats WHO_IS_WHO=UNDECIDED_UNDER_SYMMETRY current_memory=read_current_memory "
            "peak_memory=read_peak_memory processors=count_usable_cpus"
        ),
    ),
    "zabcheck.checker.selection": (
        "zabcheck.checker.evaluation.selection",
        "Demand=LivenessInstance select=build_selection",
    ),
    "zabcheck.checker.shape": (
        "zabcheck.checker.evaluation.state_schema",
        "FAILED=FAILED_ASSERTIONS Field=StateField Shape=StateSchema",
    ),
    "zabcheck.checker.simulation": (
        "zabcheck.checker.exploration.simulation",
        "MASK=UINT64_MASK Random=SplitMix64 Walks=RandomSimulation",
    ),
    "zabcheck.checker.sources": (
        "zabcheck.checker.native_engine.source_dependencies",
        "imports_in=parse_imports modules_of=find_model_modules",
    ),
    "zabcheck.checker.spread_core": (
        "zabcheck.checker.native_engine.distributed_core",
        "MARK=EDGE_LOG_KEY_MASK Share=Shard SpreadCore=DistributedCore URGENCY=STOP_PRIORITY",
    ),
    "zabcheck.checker.state_graph": (
        "zabcheck.checker.exploration.state_graph",
        "MOST_NODES=MAX_GRAPH_NODES MOST_STATES=MAX_GRAPH_STATES state_graph=build_state_graph",
    ),
    "zabcheck.checker.stateful": ("zabcheck.checker.stepping.hypothesis_machine", ""),
    "zabcheck.checker.symmetry": (
        "zabcheck.checker.evaluation.symmetry",
        (
            "ALL_COMPARED=MAX_IDS_FULLY_COMPARED Image=InternedPermutation MAX_PERMUTED=MAX_PERMUTED_IDS "
            "Read=FieldRead group=build_symmetry_group require_alike=require_symmetric_initial_states "
            "singled_out=make_asymmetry_error telling=select_test_permutations"
        ),
    ),
    "zabcheck.checker.task": ("zabcheck.checker.dsl.process", "LONGEST=MAX_ANSWERS"),
    "zabcheck.checker.taught_core": (
        "zabcheck.checker.native_engine.session",
        "KINDS=CORE_PROPERTY_KINDS TaughtCore=NativeSession",
    ),
    "zabcheck.checker.trace": (
        "zabcheck.checker.counterexample.builder",
        (
            "Unfulfilled=LivenessViolation changes=diff_states explain=build_counterexample "
            "initial_fields=render_state replay=replay_path shown=render_named_values step=build_step "
            "told=build_trace"
        ),
    ),
    "zabcheck.checker.tracking": (
        "zabcheck.checker.evaluation.read_tracking",
        (
            "Before=PreStateAccessor Ids=StateIds Numbering=ValueInterner TrackingTree=TrackingAccessor "
            "name_of=get_operation_name"
        ),
    ),
    "zabcheck.checker.traffic": (
        "zabcheck.checker.counterexample.message_flow",
        "actors=list_actors messages=infer_messages",
    ),
    "zabcheck.checker.vacuity": (
        "zabcheck.checker.exploration.vacuity",
        (
            "MAX_NAMES_SHOWN=zabcheck.checker.diagnostics:MAX_NAMES_SHOWN "
            "SHOWN=zabcheck.checker.diagnostics:MAX_NAMES_SHOWN grouped=group_by_reason listed=abbreviate_names "
            "vacuous=find_vacuous"
        ),
    ),
    "zabcheck.checker.values": (
        "zabcheck.checker.dsl.values",
        (
            "ATOMS=ATOMIC_TYPES LEAVES=LEAF_TYPES Remembered=IdentityCache SCALARS=SCALAR_TYPES "
            "absent=find_absent_fields apart=make_unique_renderer canonical=encode_canonical "
            "class_name=get_stable_class_name content_hash=hash_field field_names=get_field_names "
            "same=is_same_value unfit=explain_invalid_value"
        ),
    ),
    "zabcheck.checker.views": (
        "zabcheck.checker.evaluation.state_proxies",
        (
            "CellPlace=CellNode Family=NestedFixedKeyDict FamilyPlace=FixedMapNode FieldFamily=FixedKeyDict "
            "Place=SchemaNode RecordPlace=RecordNode"
        ),
    ),
    "zabcheck.checker.vocabulary": (
        "zabcheck.checker.dsl.primitives",
        (
            "Run=StepContext Tree=StateAccessor aside=preserve_step_records checked=checked_assertions "
            "found_by=capture_assertion_detail set_run=set_step_context story=capture_narration"
        ),
    ),
    "zabcheck.checker.walk": (
        "zabcheck.checker.stepping.stepper",
        (
            "DEMANDS=SAFETY_KINDS Impossible=StepNotEnabled Judgement=PropertyStatus Move=Successor "
            "Walk=Stepper"
        ),
    ),
    "zabcheck.cli": ("zabcheck.cli", ""),
    "zabcheck.cli.arguments": (
        "zabcheck.cli.arguments",
        (
            "ASIDE=NON_QUERY_OPTIONS FEW=MAX_LISTED_CHOICES Parser=CommandParser SCOPE=SCOPE_PREFIX "
            "add=add_option again=format_command given_scope=get_scope_overrides "
            "standing_for=make_alias_validator"
        ),
    ),
    "zabcheck.cli.check": ("zabcheck.cli.checking.check", "parser=build_parser"),
    "zabcheck.cli.commands": (
        "zabcheck.cli.commands",
        "ELSEWHERE=ENTRY_POINTS INTRODUCTION=STATIC_OUTPUTS place=get_entry_point switches=list_flags",
    ),
    "zabcheck.cli.completion": (
        "zabcheck.cli.completion",
        "LISTS=LISTING_ARGUMENTS MODEL=MODEL_COMPLETER PATHS=PATH_COMPLETERS parser=build_parser",
    ),
    "zabcheck.cli.conform": (
        "zabcheck.cli.checking.conform",
        (
            "BESIDES=FAULT_BOUNDS BOUNDS=BASE_BOUNDS CHANGES=RECONFIG_BOUNDS LINES=PROGRESS_LOG_LINES "
            "Progress=CampaignProgress conduct=run_campaign evaluator=make_evaluator jars_of=find_jars "
            "parser=build_parser scopes=list_scopes"
        ),
    ),
    "zabcheck.cli.control": (
        "zabcheck.cli.ensemble.control_socket",
        (
            "MISTAKE=ERROR_KEY NAME=SOCKET_NAME SAID=OUTPUT_KEY claimed=bind_control_socket "
            "listening=serve_commands tell=send_command"
        ),
    ),
    "zabcheck.cli.delivery": (
        "zabcheck.cli.report_writer",
        (
            "CI=CI_FORMATS Delivery=ReportWriter EVENTS=EVENT_FORMATS FORMATS=EXPORT_FORMATS "
            "add_ci=add_ci_options add_detail=add_verbose_option add_json=add_json_option "
            "add_pictures=add_diagram_options"
        ),
    ),
    "zabcheck.cli.demo": (
        "zabcheck.cli.demo",
        (
            "ARCHIVES=zabcheck.traces.ingest.bundled:ARCHIVES "
            "BUGS=BUG_DEMOS CODE=NEXT_CHECK ENSEMBLE=NEXT_VALIDATE RECORDINGS=RECORDING_DEMOS "
            "RELEASE=NEXT_RELEASES STEPS=NEXT_EXPLORE Shown=CommandDemo parser=build_parser"
        ),
    ),
    "zabcheck.cli.desk": ("zabcheck.cli.ensemble.shell", "Desk=EnsembleShell EVERY=POLL_INTERVAL"),
    "zabcheck.cli.explore": (
        "zabcheck.cli.checking.explore",
        "PORT=DEFAULT_PORT SECONDS=DEFAULT_SEARCH_SECONDS parser=build_parser",
    ),
    "zabcheck.cli.faults": (
        "zabcheck.cli.ensemble.fault_injection",
        (
            "BETWEEN=FAULT_INTERVAL_RANGE CLIENTS=CLIENT_FAULT_PROBABILITY FAULTS=UNDO_COMMANDS "
            "LASTS=FAULT_DURATION_RANGE trouble=inject_faults"
        ),
    ),
    "zabcheck.cli.follow": (
        "zabcheck.cli.validation.follow",
        (
            "LOOK=MIN_VALIDATION_INTERVAL PAUSE=POLL_INTERVAL SEARCH=RESCAN_INTERVAL follow=follow_logs "
            "say_lines=print_lines"
        ),
    ),
    "zabcheck.cli.graph": ("zabcheck.cli.checking.graph", "FORMATS=GRAPH_SUFFIXES parser=build_parser"),
    "zabcheck.cli.interruption": ("zabcheck.cli.signals", "Interruption=InterruptHandler"),
    "zabcheck.cli.lists": (
        "zabcheck.cli.listings",
        "models=run_models names_of=list_names properties=run_properties variants=run_variants",
    ),
    "zabcheck.cli.options": (
        "zabcheck.cli.options",
        (
            "add_behaviour=add_release_options add_engine=add_engine_option add_limits=add_search_limits "
            "add_memory=add_memory_limit add_question=add_query_options add_recording=add_recording_options "
            "add_seconds=add_time_limit add_written_model=add_model_file_option "
            "behaviour=resolve_release_and_bugs needing_kazoo=require_kazoo question=build_query "
            "redaction=prepare_redaction tell_remarks=print_remarks written_model=load_result_model"
        ),
    ),
    "zabcheck.cli.orders": (
        "zabcheck.cli.ensemble.shell_commands",
        (
            "MANY=MAX_ARGUMENTS ORDERS=SHELL_COMMANDS Order=ShellCommand SERVERS=ARGUMENT_HELP "
            "next_words=list_completions obey=execute_command table=format_status_table"
        ),
    ),
    "zabcheck.cli.output": (
        "zabcheck.cli.output",
        (
            "destination=check_destination empty_folder=open_empty_folder "
            "forgive_encoding=enable_ascii_fallback printing=open_stdout require_folder=require_writable_folder "
            "streaming=open_stream write=write_file"
        ),
    ),
    "zabcheck.cli.prove": ("zabcheck.cli.checking.prove", "parser=build_parser"),
    "zabcheck.cli.quorum": ("zabcheck.cli.checking.quorum", "parser=build_parser"),
    "zabcheck.cli.recipe": (
        "zabcheck.cli.ensemble.workload",
        (
            "BRIEFLY=INTERRUPT_GRACE_SECONDS HISTORY=HISTORY_FILE Play=WorkloadRunner SECONDS=DEFAULT_SECONDS "
            "recipe=load_recipe"
        ),
    ),
    "zabcheck.cli.refine": ("zabcheck.cli.checking.refine", "parser=build_parser"),
    "zabcheck.cli.releases": (
        "zabcheck.cli.releases",
        (
            "bugs=zabcheck.cli.checking.bugs:run document=describe_bug releases=run_releases "
            "worst_first=sort_by_severity"
        ),
    ),
    "zabcheck.cli.replay": ("zabcheck.cli.checking.replay", "parser=build_parser"),
    "zabcheck.cli.reports": (
        "zabcheck.cli.report_cleanup",
        (
            "Expected=RequestedReports NEVER_READ=OUTPUT_ONLY_SUFFIXES PLACE=LOCATION_PREFIX "
            "REPORTS=ERROR_REPORT_OPTIONS VERDICTS=VERDICT_REPORT_OPTIONS WITHOUT_INPUT=COMMANDS_WITHOUT_INPUT"
        ),
    ),
    "zabcheck.cli.run": ("zabcheck.cli.ensemble.run", "parser=build_parser"),
    "zabcheck.cli.server": ("zabcheck.cli.ensemble.server", "YOUNG=GC_THRESHOLD parser=build_parser"),
    "zabcheck.cli.session": (
        "zabcheck.cli.checking.search_runner",
        "add_output=add_output_options conduct=search_and_report progress_shown=show_progress",
    ),
    "zabcheck.cli.simulate": ("zabcheck.cli.checking.simulate", "parser=build_parser"),
    "zabcheck.cli.status": (
        "zabcheck.cli.exit_status",
        (
            "EndNow=CommandExit STATUSES=STATUS_BY_VERDICT Status=ExitStatus complain=print_error "
            "redraw=redraw_status_line tell=print_stderr"
        ),
    ),
    "zabcheck.cli.stored_query": ("zabcheck.cli.checking.stored_query", ""),
    "zabcheck.cli.sweep": (
        "zabcheck.cli.checking.sweep",
        (
            "MOST=MAX_QUERIES OF_ONE=SINGLE_SEARCH_OPTIONS SEVERAL=RANGE_OR_LIST spread=expand_ranges "
            "sweep=run_sweep"
        ),
    ),
    "zabcheck.cli.trace": ("zabcheck.cli.validation.trace", "parser=build_parser"),
    "zabcheck.cli.validate": (
        "zabcheck.cli.validation.validate",
        (
            "MOST_EVENTS=MAX_EVIDENCE_EVENTS WORST_FIRST=STATUS_PRECEDENCE parser=build_parser "
            "status_of=compute_exit_status"
        ),
    ),
    "zabcheck.explorer": ("zabcheck.explorer", ""),
    "zabcheck.explorer.answers": ("zabcheck.explorer.endpoints", "Answers=Endpoints number=require_int"),
    "zabcheck.explorer.questions": ("zabcheck.explorer.model_endpoints", "Questions=ModelEndpoints"),
    "zabcheck.explorer.recorded": (
        "zabcheck.explorer.recording_endpoints",
        "MOST_EVENTS=MAX_EVENTS NO_BREAK=NO_BREAK_SPACE RecordedQuestions=RecordingEndpoints",
    ),
    "zabcheck.formats": ("zabcheck.formats", ""),
    "zabcheck.formats.dynamic_files": (
        "zabcheck.formats.config.dynamic_files",
        (
            "NEXT=NEXT_SUFFIX committing=render_committed_files next_file=get_next_config_path "
            "read=read_configurations"
        ),
    ),
    "zabcheck.formats.election_messages": (
        "zabcheck.formats.wire.election_messages",
        (
            "HELLO=INITIAL_MESSAGE_HEADER Hello=InitialMessage MOST_ADDRESS=MAX_ADDRESS_SIZE "
            "MOST_MESSAGE=MAX_MESSAGE_SIZE SASL=SASL_MAGIC STATES=SERVER_STATES Strange=IgnoredMessage "
            "VERSIONS=PROTOCOL_VERSIONS encode_hello=encode_initial_message"
        ),
    ),
    "zabcheck.formats.ensemble": (
        "zabcheck.formats.config.ensemble",
        "Address=PeerAddress Ensemble=EnsembleConfig",
    ),
    "zabcheck.formats.ensemble_text": (
        "zabcheck.formats.config.config_string",
        (
            "CONFIG=CONFIG_NODE configuration_of=to_model_configuration decoded=decode_configuration "
            "encoded=encode_configuration ensemble_of=parse_config_string hashed=sort_like_java_hash_map "
            "proposed_in=decode_reconfig_body text_of=format_ensemble"
        ),
    ),
    "zabcheck.formats.epoch_files": (
        "zabcheck.formats.disk.epoch_files",
        (
            "ACCEPTED=ACCEPTED_EPOCH CURRENT=CURRENT_EPOCH IDENTITY=MYID LARGEST_FILE=MAX_READ_SIZE "
            "UPDATING=UPDATING_EPOCH read=read_long read_at=read_long_if_exists written=encode_long"
        ),
    ),
    "zabcheck.formats.incremental": (
        "zabcheck.formats.streams.incremental",
        "Incremental=IncrementalDecoder",
    ),
    "zabcheck.formats.inflate": (
        "zabcheck.formats.streams.seekable_gzip",
        "Inflated=SeekableGzipReader MARKS=MAX_CHECKPOINTS Marks=GzipIndex PACKED=CHUNK_SIZE",
    ),
    "zabcheck.formats.java": ("zabcheck.formats.java_compat", "integer=parse_int"),
    "zabcheck.formats.java_properties": (
        "zabcheck.formats.config.java_properties",
        "LARGEST_FILE=MAX_FILE_SIZE TRIMMED=JAVA_TRIM_CHARS load=load_properties parse=parse_properties",
    ),
    "zabcheck.formats.jute": (
        "zabcheck.formats.jute",
        (
            "Cursor=JuteReader LARGEST=MAX_BUFFER_SIZE PIECE=CHUNK_SIZE acl=encode_acl boolean=encode_bool "
            "buffer=encode_buffer integer=encode_int long=encode_long text=encode_string texts=encode_strings "
            "vector=encode_vector"
        ),
    ),
    "zabcheck.formats.quorum_lines": (
        "zabcheck.formats.config.quorum_groups",
        "hierarchical=parse_hierarchical_quorums numbered=index_by_number",
    ),
    "zabcheck.formats.quorum_packets": (
        "zabcheck.formats.wire.quorum_packets",
        (
            "MOST_ENTRIES=MAX_ENTRIES NUMBERS=TYPE_CODES Packet=QuorumPacket TYPES=TYPE_NAMES "
            "encode=encode_packet signed=append_signature"
        ),
    ),
    "zabcheck.formats.server_line": (
        "zabcheck.formats.config.server_line",
        "FORM=SERVER_SYNTAX server=parse_server_line written=format_server_line",
    ),
    "zabcheck.formats.settings": (
        "zabcheck.formats.config.settings",
        (
            "BOOLEANS=BOOLEAN_KEYS INTEGERS=INT_KEYS LONGS=LONG_KEYS PURGE_INTERVAL=PURGE_INTERVAL_KEY "
            "purge_interval=parse_purge_interval"
        ),
    ),
    "zabcheck.formats.snappy": (
        "zabcheck.formats.streams.snappy",
        "LARGEST=MAX_BLOCK_SIZE LENGTH=BLOCK_LENGTH unpacked=decompress_source",
    ),
    "zabcheck.formats.snapshot": (
        "zabcheck.formats.disk.snapshot",
        (
            "BEGINNING=HEADER_BYTES Ending=SnapshotTrailer Nodes=SnapshotReader Stat=StatPersisted "
            "StoredNode=SnapshotNode node=encode_node permissions=encode_acl_entry read_ending=read_trailer "
            "read_permissions=read_acl_cache seal=encode_seal sessions=encode_sessions"
        ),
    ),
    "zabcheck.formats.source": (
        "zabcheck.formats.streams.source",
        (
            "ARCHIVES=ARCHIVE_SUFFIXES DAMAGE=CORRUPTION_ERRORS LARGEST=MAX_DECOMPRESSED_SIZE "
            "LARGEST_NAME=MAX_TAR_NAME_SIZE PIECE=CHUNK_SIZE RATIO=MAX_COMPRESSION_RATIO "
            "UNSUSPICIOUS=MIN_DECOMPRESSION_LIMIT limit=compute_decompression_limit of_bytes=source_from_bytes "
            "of_file=source_from_file shown=escape_unprintable walk=walk_sources"
        ),
    ),
    "zabcheck.formats.transaction_log": (
        "zabcheck.formats.disk.transaction_log",
        (
            "BEGINNING=HEADER_BYTES END=END_OF_RECORD FRAME=RECORD_PREFIX Records=TxnLogReader "
            "SEARCHED=MAX_SCAN_BYTES record=encode_record"
        ),
    ),
    "zabcheck.formats.transactions": (
        "zabcheck.formats.transactions",
        (
            "Body=TxnBody CheckVersion=CheckVersionTxn CloseSession=CloseSessionTxn Create=CreateTxn "
            "CreateSession=CreateSessionTxn DIGEST=TXN_DIGEST Delete=DeleteTxn Failed=ErrorTxn "
            "HEADER=TXN_HEADER Multi=MultiTxn NAMES=TYPE_NAMES SetAcl=SetAclTxn SetData=SetDataTxn "
            "Transaction=DecodedTxn body_of=fingerprint_bytes decode=decode_txn "
            "differ_by_digest=may_differ_only_by_digest identity=fingerprint_txn name=get_type_name"
        ),
    ),
    "zabcheck.formats.zoo_cfg": (
        "zabcheck.formats.config.zoo_cfg",
        (
            "MEMBERSHIP=MEMBERSHIP_PREFIXES checked=load_checked_properties ensemble_in=parse_ensemble "
            "read=read_ensemble"
        ),
    ),
    "zabcheck.formats.zxids": (
        "zabcheck.formats.zxids",
        "files_in=list_files_by_zxid number=pack_zxid zxid=unpack_zxid zxid_in=parse_zxid_from_name",
    ),
    "zabcheck.gate": ("zabcheck.gate", ""),
    "zabcheck.gate.cache": (
        "zabcheck.gate.cache",
        "NEEDED=STORED_KEYS keep=store_result key=make_result_key known=load_result",
    ),
    "zabcheck.gate.checks": ("zabcheck.gate.matrix", "Check=GateCheck checks=expand_tables"),
    "zabcheck.gate.command": (
        "zabcheck.gate.command",
        "EVIDENCE=DEFAULT_EVIDENCE_DIRECTORY FILE=DEFAULT_GATE_FILE parser=build_parser",
    ),
    "zabcheck.gate.expectation": (
        "zabcheck.gate.expectation",
        "FORMS=EXPECTATION_PATTERNS expectation=parse_expectation",
    ),
    "zabcheck.gate.file": (
        "zabcheck.gate.config",
        (
            "EVIDENCE=EVIDENCE_KEY HEADER=TABLE_HEADER_PATTERN KEY=KEY_PATTERN Table=GateTable "
            "read=read_gate_file"
        ),
    ),
    "zabcheck.gate.options": (
        "zabcheck.gate.options",
        (
            "NOT_OF_CHECKS=RESERVED_OPTIONS SUBJECTS=SUBJECT_KEYS TYPES=JSON_TYPES is_of_type=has_json_type "
            "options=collect_options value=build_value_schema"
        ),
    ),
    "zabcheck.gate.pool": (
        "zabcheck.gate.resources",
        (
            "LEAST=MIN_CHECK_MEMORY LIMITS=CGROUP_LIMIT_FILES Part=ResourceAllocation Pool=ResourcePool "
            "usual_memory=compute_default_memory"
        ),
    ),
    "zabcheck.gate.report": (
        "zabcheck.gate.report",
        "INDEX=INDEX_NAME LONGEST_NAME=MAX_SLUG_LENGTH Report=GateReport",
    ),
    "zabcheck.gate.runner": ("zabcheck.gate.runner", "DECIDED=CONCLUSIVE_STATUSES Runner=GateRunner"),
    "zabcheck.gate.schema": (
        "zabcheck.gate.schema",
        "ABOUT=TABLE_DESCRIPTIONS FILE=MODEL_PATH_PATTERN schema=build_gate_schema",
    ),
    "zabcheck.implementation": ("zabcheck.implementation", ""),
    "zabcheck.implementation.clients": ("zabcheck.implementation.clients", ""),
    "zabcheck.implementation.clients.client_port": (
        "zabcheck.implementation.clients.client_port",
        "LARGEST_FRAME=DEFAULT_MAX_FRAME_SIZE",
    ),
    "zabcheck.implementation.clients.connection": (
        "zabcheck.implementation.clients.connection",
        (
            "ENOUGH=FLUSH_THRESHOLD_BYTES LEARNERS=LEARNER_MODES LINGER=LINGER_TIMEOUT "
            "MOST_UNREAD=MAX_WRITE_BUFFER_BYTES MOST_WAITING=MAX_PENDING_REQUESTS "
            "MOST_WAITING_BYTES=MAX_PENDING_BYTES WITHOUT_SESSION=SESSIONLESS_TIMEOUT Waiting=PendingRequest"
        ),
    ),
    "zabcheck.implementation.clients.database": (
        "zabcheck.implementation.clients.database",
        (
            "CONTAINERS_INTERVAL=CONTAINER_CHECK_INTERVAL_MS steady_clock=read_monotonic_ms "
            "wall_clock=read_wall_clock_ms"
        ),
    ),
    "zabcheck.implementation.clients.four_letter_words": (
        "zabcheck.implementation.clients.four_letter_words",
        "WORDS=COMMANDS answer=execute_command",
    ),
    "zabcheck.implementation.clients.operations": (
        "zabcheck.implementation.clients.opcodes",
        (
            "CONTAINER_OWNER=zabcheck.formats.data_tree:CONTAINER_OWNER "
            "TTL_OWNER=zabcheck.formats.data_tree:TTL_OWNER "
            "CREATED_WITH_STAT=CREATE_WITH_STAT_OPCODES CREATIONS=CREATE_OPCODES Event=EventType "
            "Mode=CreateMode Op=OpCode REQUESTS=CLIENT_OPCODES WRITES=WRITE_OPCODES"
        ),
    ),
    "zabcheck.implementation.clients.paths": (
        "zabcheck.implementation.clients.paths",
        (
            "SPECIAL=SPECIAL_PATHS check_path=validate_path parent_for_create=get_parent_for_create "
            "parent_for_delete=get_parent_for_delete parent_of=get_parent_path"
        ),
    ),
    "zabcheck.implementation.clients.permissions": (
        "zabcheck.implementation.clients.acl",
        (
            "OPEN=zabcheck.formats.data_tree:OPEN_ACL_UNSAFE "
            "READABLE=zabcheck.formats.data_tree:READ_ACL_UNSAFE "
            "allow=is_allowed check=check_acl settled=fixup_acl "
            "without_secrets=redact_digests"
        ),
    ),
    "zabcheck.implementation.clients.prepare": (
        "zabcheck.implementation.clients.prepare",
        "Preparation=PrepRequestProcessor",
    ),
    "zabcheck.implementation.clients.quotas": (
        "zabcheck.implementation.clients.quotas",
        "COUNTS=STATS_NODE FOLDER=QUOTA_ROOT LIMITS=LIMITS_NODE Quotas=QuotaTracker",
    ),
    "zabcheck.implementation.clients.reads": (
        "zabcheck.implementation.clients.reads",
        "ClientReads=ReadRequestHandler failed_part=encode_error_result result_header=encode_multi_header",
    ),
    "zabcheck.implementation.clients.requests": (
        "zabcheck.implementation.clients.requests",
        (
            "Creation=CreateRequest PARTS_OF_MULTI=MULTI_OPCODES PARTS_OF_MULTI_READ=MULTI_READ_OPCODES "
            "Part=Operation Reading=ReadOperation read_part=read_operation"
        ),
    ),
    "zabcheck.implementation.clients.results": (
        "zabcheck.implementation.clients.results",
        "Result=TxnResult",
    ),
    "zabcheck.implementation.clients.sessions": (
        "zabcheck.implementation.clients.sessions",
        "password=generate_password session_ids=generate_session_ids",
    ),
    "zabcheck.implementation.clients.tree": (
        "zabcheck.implementation.clients.tree",
        (
            "FRESH=zabcheck.formats.data_tree:INITIAL_STAT "
            "int32=zabcheck.formats.data_tree:wrap_int32 "
            "is_session=zabcheck.formats.data_tree:is_session_id "
            "INITIAL_STAT=zabcheck.formats.data_tree:INITIAL_STAT "
            "wrap_int32=zabcheck.formats.data_tree:wrap_int32 "
            "is_session_id=zabcheck.formats.data_tree:is_session_id"
        ),
    ),
    "zabcheck.implementation.clients.watches": (
        "zabcheck.implementation.clients.watches",
        "Watches=WatchManager",
    ),
    "zabcheck.implementation.configuration": (
        "zabcheck.implementation.configuration",
        (
            "Configuration=ServerConfiguration FOLDER=VERSION_DIR PREALLOCATION=DEFAULT_PREALLOC_SIZE "
            "Settings=SettingsReader configuration_of=parse_configuration"
        ),
    ),
    "zabcheck.implementation.debugged": ("zabcheck.conformance.apache", ""),
    "zabcheck.implementation.debugged.answered": (
        "zabcheck.conformance.apache.client_replies",
        "answered=insert_reply_steps",
    ),
    "zabcheck.implementation.debugged.ballots": (
        "zabcheck.conformance.apache.election_steps",
        (
            "Ballots=ElectionSteps later_configurations=make_reconfig_breakpoints "
            "places=make_election_breakpoints"
        ),
    ),
    "zabcheck.implementation.debugged.campaign": (
        "zabcheck.conformance.apache.campaign",
        "Campaign=ConformanceCampaign FAILURES=MAX_CONSECUTIVE_FAILURES",
    ),
    "zabcheck.implementation.debugged.class_data": (
        "zabcheck.conformance.apache.cds_archive",
        "keep=ensure_archive kept_at=get_archive_path sharing=list_archive_options",
    ),
    "zabcheck.implementation.debugged.company": (
        "zabcheck.conformance.apache.ensemble",
        (
            "CHANGING=RECONFIG_SETTINGS Company=DebuggedEnsemble HeldEnsemble=DebuggableProcesses "
            "OLDEST=MIN_RELEASE OPTIONS=JVM_OPTIONS ROOM=MIN_FREE_BYTES SETTLES=LEADER_TIMEOUT "
            "TICK=TICK_TIME_MS"
        ),
    ),
    "zabcheck.implementation.debugged.conformance": (
        "zabcheck.conformance.apache.random_runs",
        (
            "CALM=DELAYED_FAULTS_PROBABILITY FAULTS=FAULT_PROBABILITY PACES=TRANSITION_RATES Run=ModelRun "
            "random_run=generate_run"
        ),
    ),
    "zabcheck.implementation.debugged.jdwp": (
        "zabcheck.conformance.apache.jdwp",
        (
            "ASK=COMMAND_HEADER CONSTANT=CACHEABLE_COMMANDS Data=PacketReader Debugger=JdwpClient "
            "HEAD=PACKET_HEADER HasEndedError=JvmExitedError NOT_CALLED=SKIPPED_MODIFIERS "
            "NUMBERS=PRIMITIVE_FORMATS ONE_THREAD=SUSPEND_EVENT_THREAD PATIENCE=JDWP_TIMEOUT Place=Breakpoint "
            "REPLY=REPLY_FLAG Stop=BreakpointHit"
        ),
    ),
    "zabcheck.implementation.debugged.named": (
        "zabcheck.conformance.apache.host_aliases",
        "NamedLayout=AliasedLayout RELAYS=PROXY_HOST",
    ),
    "zabcheck.implementation.debugged.observed": (
        "zabcheck.conformance.apache.state_comparison",
        (
            "WRITES=WRITE_BY_PATH differences=compare_server files_in=read_files outstanding=read_outstanding "
            "queued=count_expected_packets shown=format_value waiting=format_outstanding"
        ),
    ),
    "zabcheck.implementation.debugged.reaper": (
        "zabcheck.conformance.apache.reaper",
        "Reaper=OrphanReaper WAITS=REAPER_SCRIPT",
    ),
    "zabcheck.implementation.debugged.reenactment": (
        "zabcheck.conformance.apache.replay",
        (
            "SETTLES=CONVERGENCE_TIMEOUT reenact=replay_counterexample sends_log=syncs_from_disk_log "
            "take=replay_on_apache"
        ),
    ),
    "zabcheck.implementation.debugged.server": (
        "zabcheck.conformance.apache.server",
        (
            "FIRST=HANDSHAKE_PACKETS FROM_LEARNERS=LEARNER_PACKETS HOUSEKEEPING=IGNORED_PACKETS "
            "MANY=DEFAULT_BATCH_SIZE PATIENCE=BREAKPOINT_TIMEOUT Refused=StepFailedError"
        ),
    ),
    "zabcheck.implementation.debugged.shorter": (
        "zabcheck.conformance.apache.shrink",
        "Parting=DivergingRun TRIES=MAX_SHRINK_REPLAYS parting=truncate_at_divergence shorter=shrink",
    ),
    "zabcheck.implementation.debugged.steps": (
        "zabcheck.conformance.apache.steps",
        ("GATES=SYNC_BREAKPOINTS LOGGED=LOGGING_SYNC_STEPS Steps=StepExecutor TRIES=MAX_JOIN_ATTEMPTS"),
    ),
    "zabcheck.implementation.debugged.writer": (
        "zabcheck.conformance.apache.client",
        "FAILED=CLIENT_ERRORS PATIENCE=CLIENT_TIMEOUT Writer=WriteClients",
    ),
    "zabcheck.implementation.disk": ("zabcheck.implementation.disk", ""),
    "zabcheck.implementation.disk.directory": (
        "zabcheck.implementation.disk.directory",
        "claim=lock_directory sync_directory=fsync_directory",
    ),
    "zabcheck.implementation.disk.entries": (
        "zabcheck.implementation.disk.entries",
        "decoded=decode_entry encoded=encode_entry",
    ),
    "zabcheck.implementation.disk.log_files": ("zabcheck.implementation.disk.log_files", "NEAR=MIN_PADDING"),
    "zabcheck.implementation.disk.missed_records": (
        "zabcheck.implementation.disk.txn_log_sync",
        "Stretch=LogRange around=find_sync_records",
    ),
    "zabcheck.implementation.disk.snapshot_files": (
        "zabcheck.implementation.disk.snapshot_files",
        (
            "load_newest=load_newest_snapshot purge=purge_old_files snapshots=list_snapshots "
            "spread=pick_snapshot_threshold"
        ),
    ),
    "zabcheck.implementation.disk.storage": (
        "zabcheck.implementation.disk.storage",
        "epochs_in=read_epoch_files",
    ),
    "zabcheck.implementation.errors": (
        "zabcheck.implementation.errors",
        (
            "Code=zabcheck.formats.keeper_error:ErrorCode "
            "RefusedError=zabcheck.formats.keeper_error:KeeperError "
            "ErrorCode=zabcheck.formats.keeper_error:ErrorCode "
            "KeeperError=zabcheck.formats.keeper_error:KeeperError"
        ),
    ),
    "zabcheck.implementation.evidence": ("zabcheck.implementation.tracing", ""),
    "zabcheck.implementation.evidence.diary": (
        "zabcheck.implementation.tracing.tracer",
        "Diary=Tracer Standing=TracedState at=zxid_to_hex",
    ),
    "zabcheck.implementation.evidence.recording": (
        "zabcheck.implementation.tracing.trace_file",
        "NAME=SEGMENT_NAME PART=MAX_SEGMENT_BYTES PARTS=MAX_SEGMENTS Recorder=TraceWriter TAIL=TAIL_BYTES",
    ),
    "zabcheck.implementation.local": ("zabcheck.implementation.local", ""),
    "zabcheck.implementation.local.apache": (
        "zabcheck.implementation.local.apache",
        (
            "DEBIAN=DEBIAN_JAR_DIR LOGGING=LOG4J_PROPERTIES SERVER=MAIN_CLASS_ENTRY SETTINGS=EXTRA_SETTINGS "
            "command=build_java_command command_at=prepare_server_command installed=find_installed_jar_dir "
            "jars_in=build_classpath release_in=detect_release"
        ),
    ),
    "zabcheck.implementation.local.ensemble": (
        "zabcheck.implementation.local.ensemble",
        "ASKED=COMMAND_TIMEOUT ENDED=STOP_TIMEOUT SERVER=SERVER_COMMAND STARTED=START_TIMEOUT",
    ),
    "zabcheck.implementation.local.layout": (
        "zabcheck.implementation.local.layout",
        (
            "OWN=PER_SERVER_KEYS PORTS=DEFAULT_PORT_RANGE by_key=index_lines_by_key "
            "ensembles=read_server_configs"
        ),
    ),
    "zabcheck.implementation.local.links": ("zabcheck.implementation.local.links", "Links=ProxyThread"),
    "zabcheck.implementation.local.relay": (
        "zabcheck.implementation.local.proxy_connection",
        (
            "Call=ProxiedConnection PAUSE=CONNECT_RETRY_DELAY PIECE=CHUNK_SIZE RelayReader=EofAwareReader "
            "TRIES=CONNECT_ATTEMPTS"
        ),
    ),
    "zabcheck.implementation.local.switchboard": (
        "zabcheck.implementation.local.proxy",
        "Route=ProxyRoute Switchboard=EnsembleProxy",
    ),
    "zabcheck.implementation.local.tap": (
        "zabcheck.implementation.local.pcap_writer",
        "Capture=PcapWriter SEGMENT=MAX_SEGMENT_SIZE Tap=ConnectionTap",
    ),
    "zabcheck.implementation.member": (
        "zabcheck.implementation.quorum_server",
        "EnsembleMember=QuorumPeerMain",
    ),
    "zabcheck.implementation.peer_configuration": (
        "zabcheck.implementation.peer_configuration",
        "peer_configuration=build_peer_configuration",
    ),
    "zabcheck.implementation.quorum": ("zabcheck.implementation.quorum", ""),
    "zabcheck.implementation.quorum.candidate": (
        "zabcheck.implementation.quorum.candidate",
        "ElectionCandidate=ElectionDriver",
    ),
    "zabcheck.implementation.quorum.checks": (
        "zabcheck.implementation.quorum.assertions",
        "Checks=RuntimeAssertions",
    ),
    "zabcheck.implementation.quorum.histories": (
        "zabcheck.implementation.quorum.histories",
        "DiskHistory=FileBackedHistory LongHistory=WindowedHistory floor=find_evicted_zxid",
    ),
    "zabcheck.implementation.quorum.leader_role": (
        "zabcheck.implementation.quorum.leader_role",
        "HEARD=PINGED_STAGES MOST_STRANGERS=MAX_UNIDENTIFIED_CONNECTIONS",
    ),
    "zabcheck.implementation.quorum.learner_role": (
        "zabcheck.implementation.quorum.learner_role",
        "PAUSE=CONNECT_RETRY_DELAY TRIES=CONNECT_ATTEMPTS connect=connect_to_leader",
    ),
    "zabcheck.implementation.quorum.patience": (
        "zabcheck.implementation.quorum.timeouts",
        (
            "FINALIZE=FINALIZE_WAIT FIRST=MIN_NOTIFICATION_INTERVAL LONGEST=MAX_NOTIFICATION_INTERVAL "
            "Patience=Timeouts"
        ),
    ),
    "zabcheck.implementation.quorum.peer": ("zabcheck.implementation.quorum.peer", "LAST_EPOCH=MAX_EPOCH"),
    "zabcheck.implementation.quorum.queues": (
        "zabcheck.implementation.quorum.queues",
        "Backlog=MutableQueue",
    ),
    "zabcheck.implementation.quorum.reconfig_request": (
        "zabcheck.implementation.quorum.reconfig_request",
        "proposal=prepare_reconfig",
    ),
    "zabcheck.implementation.quorum.roles": ("zabcheck.implementation.quorum.roles", "Roles=RoleManager"),
    "zabcheck.implementation.quorum.server_threads": (
        "zabcheck.implementation.quorum.server_threads",
        "AT_ONCE=BATCH_SIZE",
    ),
    "zabcheck.implementation.quorum.stored_membership": (
        "zabcheck.implementation.quorum.dynamic_config",
        "StoredMembership=PersistentMembership",
    ),
    "zabcheck.implementation.quorum.stored_server": (
        "zabcheck.implementation.quorum.persistent_state",
        "StoredServer=PersistentServer",
    ),
    "zabcheck.implementation.recipes": ("zabcheck.conformance.recipes", ""),
    "zabcheck.implementation.recipes.company": (
        "zabcheck.conformance.recipes.workload",
        (
            "Company=RecipeWorkload FAULTS=CLIENT_FAULT_WEIGHTS PATIENCE=FINISH_TIMEOUT Played=WorkloadResult "
            "SETTLES=ENDLESS_ROUND_SECONDS"
        ),
    ),
    "zabcheck.implementation.recipes.driver": (
        "zabcheck.conformance.recipes.driver",
        (
            "AGAIN=RETRY_POLICY Driver=RecipeDriver LOOKS=POLL_INTERVAL OPERATIONS=OPERATION_NAMES "
            "RESTS=REST_SECONDS SENT=DROP_DELAY SESSION=SESSION_TIMEOUT SILENT=SILENT_LOGGER "
            "STARTS=CONNECT_TIMEOUT STOPS=STOP_TIMEOUT UNKNOWN=INDETERMINATE_ERRORS kazoo_client=create_client "
            "start=start_client stop=stop_client"
        ),
    ),
    "zabcheck.implementation.recipes.held_client": (
        "zabcheck.conformance.recipes.stepped_client",
        (
            "EXPIRY=SESSION_EXPIRY HeldClient=SteppedClient LOSS=CONNECTION_LOSS SESSION=SESSION_TIMEOUT "
            "connected=connect_client"
        ),
    ),
    "zabcheck.implementation.recipes.held_servers": (
        "zabcheck.conformance.recipes.lagging_servers",
        "HeldServers=LaggingServers PATIENCE=WAIT_TIMEOUT wait=wait_until",
    ),
    "zabcheck.implementation.recipes.moments": (
        "zabcheck.conformance.recipes.replay_plan",
        (
            "ENDINGS=SESSION_CLOSING_STEPS Moment=ExpectedProgress losses_first=hoist_connection_losses "
            "moments=list_expected_progress"
        ),
    ),
    "zabcheck.implementation.recipes.paths": (
        "zabcheck.conformance.recipes.paths",
        "NUMBERED=SEQUENTIAL_NAME read=parse_path written=format_path",
    ),
    "zabcheck.implementation.recipes.reenactment": (
        "zabcheck.conformance.recipes.replay",
        (
            "EVENT=EVENT_TIMEOUT STAYS=STUCK_SECONDS TOLD_BY_SERVER=SERVER_REPLY_STEPS UNHEARD=SILENT_STEPS "
            "obstacle=explain_unsupported reenact=replay_recipe servers_for=count_required_servers"
        ),
    ),
    "zabcheck.implementation.recipes.translation": (
        "zabcheck.conformance.recipes.kazoo_adapter",
        "TOLD=RECIPE_ERRORS Translation=KazooAdapter",
    ),
    "zabcheck.implementation.replication": ("zabcheck.implementation.replication", "Entry=TxnEntry"),
    "zabcheck.implementation.stage": ("zabcheck.conformance.in_process", ""),
    "zabcheck.implementation.stage.held_election": (
        "zabcheck.conformance.in_process.election",
        "HeldElection=ExpandedElection",
    ),
    "zabcheck.implementation.stage.reenacted": (
        "zabcheck.conformance.result",
        (
            "Conformance=ConformanceResult Difference=ShrunkDivergence OnDisk=DiskComparison "
            "Reenactment=ServerReplayResult"
        ),
    ),
    "zabcheck.implementation.stage.reenactment": (
        "zabcheck.conformance.in_process.replay",
        "obstacle=explain_unsupported reenact=replay_in_process",
    ),
    "zabcheck.implementation.stage.staged_client": (
        "zabcheck.conformance.in_process.client",
        "NAME=HISTORY_FILE StagedClient=InProcessClient",
    ),
    "zabcheck.implementation.stage.staged_ensemble": (
        "zabcheck.conformance.in_process.ensemble",
        (
            "EncodedOutbox=SerializingOutbox StagedEnsemble=InProcessEnsemble WatchedLink=TracedLink "
            "WatchedMailbox=TracedMailbox data_of=get_data_dir"
        ),
    ),
    "zabcheck.implementation.stage.staged_server": (
        "zabcheck.conformance.in_process.server",
        (
            "KEPT=COMMITTED_LOG_SIZE OneSequence=CoarseStorageHistory StagedServer=InProcessServer "
            "WholeLog=FineStorageHistory stored_in=read_stored_state"
        ),
    ),
    "zabcheck.implementation.stage.startup": ("zabcheck.conformance.startup", ""),
    "zabcheck.implementation.stage.writes": (
        "zabcheck.conformance.in_process.writes",
        (
            "SESSION=SESSION_ID TIME=TIMESTAMP_MS as_modelled=to_model_value entry_of=make_entry "
            "log_in=reconstruct_log path_of=get_znode_path received=decode_snapshot"
        ),
    ),
    "zabcheck.implementation.standalone": (
        "zabcheck.implementation.standalone",
        "Standalone=StandaloneServer",
    ),
    "zabcheck.implementation.unsupported": (
        "zabcheck.implementation.unsupported_settings",
        (
            "ANYWAY=FIXED_VALUES FOLLOWED=SUPPORTED_KEYS ROLE=REDUNDANT_KEYS "
            "unsupported=find_unsupported_settings"
        ),
    ),
    "zabcheck.implementation.wire.election_channel": (
        "zabcheck.implementation.wire.election_channel",
        "GREETING=CONNECT_TIMEOUT PIECE=CHUNK_SIZE STRANGERS=MAX_UNKNOWN_PEERS Slot=VoteSlot",
    ),
    "zabcheck.implementation.wire.notifications": (
        "zabcheck.implementation.wire.notifications",
        "decoded=decode_notification encoded=encode_notification",
    ),
    "zabcheck.implementation.wire.quorum_connection": (
        "zabcheck.implementation.wire.quorum_connection",
        (
            "PIECE=CHUNK_SIZE PORTION=STREAM_BATCH_BYTES UNSENT=MAX_UNSENT_BYTES WAITING=MAX_QUEUED_PACKETS "
            "portion=take_batch"
        ),
    ),
    "zabcheck.implementation.wire.quorum_messages": (
        "zabcheck.implementation.wire.quorum_messages",
        (
            "Joined=LearnerInfo MODEL=ModelPacket OLD_EPOCH=EPOCH_ALREADY_ACCEPTED PROTOCOL=PROTOCOL_VERSION "
            "ReceivedTree=ReceivedSnapshot Revalidate=RevalidateRequest Revalidated=RevalidateResponse "
            "Synced=SyncResponse Wire=QuorumMessage encoded=encode_message from_leader=decode_from_leader "
            "from_learner=decode_from_learner proposed=encode_log_records "
            "with_configuration=add_reconfig_fields"
        ),
    ),
    "zabcheck.loading": (
        "zabcheck.model_loader",
        (
            "Asked=ModelSource clients_in=find_client_functions file_of=strip_function_name "
            "is_path=is_model_path load=load_model load_file=load_model_file model_in=find_model_in_module "
            "model_of_client=build_client_model spelled=resolve_dotted_name"
        ),
    ),
    "zabcheck.model": ("zabcheck.model", "NAMES=MODEL_NAMES OF_ZOOKEEPER=ZOOKEEPER_MODELS"),
    "zabcheck.model.abstract": ("zabcheck.model.abstract", ""),
    "zabcheck.model.abstract.instance": ("zabcheck.model.abstract.instance", "latest=find_latest_epoch"),
    "zabcheck.model.abstract.invariant": (
        "zabcheck.model.abstract.invariant",
        "CHOICE=HISTORY_SELECTION WITNESSES=COMMITS",
    ),
    "zabcheck.model.abstract.mapping": (
        "zabcheck.model.abstract.mapping",
        (
            "NOTHING=EMPTY_HISTORY_ZXID Step=AbstractStep adopt=adopt_history disagreements=compare_disk "
            "held=list_related_zxids last_of=format_last_zxid quorum_among=choose_quorum shown=format_value "
            "unless_equal=describe_mismatch zxids=format_zxids"
        ),
    ),
    "zabcheck.model.abstract.mistakes": ("zabcheck.model.abstract.guard_messages", "MISTAKES=GUARD_MESSAGES"),
    "zabcheck.model.abstract.mutants": (
        "zabcheck.model.abstract.mutants",
        (
            "PROMISED=PROMISE_GUARD Run=StepSequence SEVERAL=MACROS STARTED=ESTABLISHED accept=expand_accept "
            "adopt=expand_adopt changed=override_transition lead=expand_lead run=parse_steps"
        ),
    ),
    "zabcheck.model.abstract.protocol": (
        "zabcheck.model.abstract.protocol",
        "begin=start_epoch extend=extend_history follows=require_accepted_epoch",
    ),
    "zabcheck.model.abstract.zab": ("zabcheck.model.abstract.zab_refinement", "MAPPED=STEP_MAPPINGS"),
    "zabcheck.model.abstract.zookeeper": (
        "zabcheck.model.abstract.zookeeper_refinement",
        (
            "ANSWERS=NEWLEADER_TRANSITIONS STARTED=EPOCH_STARTED_PHASES delivered=list_delivered "
            "quorums=list_minimal_quorums"
        ),
    ),
    "zabcheck.model.broadcast": (
        "zabcheck.model.broadcast_properties",
        (
            "agreement=check_agreement begins=is_prefix commit_consistency=check_commit_consistency "
            "completeness=check_leader_completeness earlier=filter_before_epoch "
            "global_primary_order=check_global_primary_order integrity=check_integrity "
            "local_primary_order=check_local_primary_order missing=find_missing p1s=check_p1s p2=check_p2 "
            "prefix_consistency=check_prefix_consistency primary_integrity=check_primary_integrity "
            "process_consistency=check_process_consistency skipped=find_skipped_pair "
            "total_order=check_total_order"
        ),
    ),
    "zabcheck.model.configuration": (
        "zabcheck.model.configuration",
        "KINDS=CHANGE_KINDS configuration_in=get_proposed_configuration",
    ),
    "zabcheck.model.examples.lamport_mutex": (
        "zabcheck.model.examples.lamport_mutex",
        "tell_others=broadcast",
    ),
    "zabcheck.model.properties": (
        "zabcheck.model.properties",
        "CATALOGUE=PROPERTIES OF_MODELS=MODEL_GLOSSARY OF_RECORDINGS=RECORDING_GLOSSARY",
    ),
    "zabcheck.model.recipes": ("zabcheck.model.recipes", ""),
    "zabcheck.model.recipes.barrier": ("zabcheck.model.recipes.barrier", "together=nobody_passes_early"),
    "zabcheck.model.recipes.collectors": (
        "zabcheck.model.recipes.collectors",
        (
            "collecting=make_claim collectors=list_collectors divided=rebalance everything=list_source_names "
            "sources=list_sources two_collectors=list_collector_pairs"
        ),
    ),
    "zabcheck.model.recipes.configuration": (
        "zabcheck.model.recipes.configuration",
        "followers=list_subscribers never_back=never_regresses",
    ),
    "zabcheck.model.recipes.double_barrier": (
        "zabcheck.model.recipes.double_barrier",
        "in_first_session=is_in_first_session",
    ),
    "zabcheck.model.recipes.replica": (
        "zabcheck.model.recipes.replica",
        "Told=Response answer_to=answer_read fired=trigger_watches",
    ),
    "zabcheck.model.recipes.shared_lock": (
        "zabcheck.model.recipes.shared_lock",
        "readers=list_readers writers=list_writers writers_with_others=list_conflicting_pairs",
    ),
    "zabcheck.model.recipes.standing": ("zabcheck.model.recipes.lifecycle", "standing=summarize_client"),
    "zabcheck.model.recipes.telling": (
        "zabcheck.model.recipes.narration",
        "does=describe_request result=describe_response waits=describe_wait writes=describe_write",
    ),
    "zabcheck.model.recipes.tree": (
        "zabcheck.model.recipes.tree",
        "decided=prepare_write without=close_session",
    ),
    "zabcheck.model.sentences": (
        "zabcheck.model.formatting",
        (
            "apart=format_txn_pair disks_of=format_disks named=format_server_name together=join_with_and "
            "transactions=format_transactions zxids=format_zxids"
        ),
    ),
    "zabcheck.model.transaction": (
        "zabcheck.model.transaction",
        "NONE=ZERO_ZXID follows=is_next_zxid successor=next_zxid",
    ),
    "zabcheck.model.zab": ("zabcheck.model.zab", ""),
    "zabcheck.model.zab.broadcast": ("zabcheck.model.zab.transitions.broadcast", "commit=commit_up_to"),
    "zabcheck.model.zab.checks": ("zabcheck.model.zab.assertions", ""),
    "zabcheck.model.zab.course": (
        "zabcheck.model.zab.lifecycle",
        (
            "meaning=explain_zxid standing=describe_server status=describe_commit_status "
            "transactions=list_transactions"
        ),
    ),
    "zabcheck.model.zab.discovery": ("zabcheck.model.zab.transitions.discovery", ""),
    "zabcheck.model.zab.election": ("zabcheck.model.zab.transitions.election", ""),
    "zabcheck.model.zab.faults": (
        "zabcheck.model.zab.transitions.faults",
        "forget_messages_to=drop_messages_to look=become_looking part=disconnect_follower",
    ),
    "zabcheck.model.zab.final": ("zabcheck.model.zab.properties.deadlock", "heard=list_unblocked_followers"),
    "zabcheck.model.zab.ghosts": (
        "zabcheck.model.zab.ghosts",
        (
            "no_ghosts=make_ghosts note_broadcast=record_broadcast note_commit=record_commit "
            "note_established=record_established"
        ),
    ),
    "zabcheck.model.zab.goals": ("zabcheck.model.zab.properties.reachability", "broadcasts=is_in_broadcast"),
    "zabcheck.model.zab.guarantees": ("zabcheck.model.zab.properties.durability", "GHOSTS=NEEDS_GHOSTS"),
    "zabcheck.model.zab.history": ("zabcheck.model.zab.history", "owned=make_log_acked_by"),
    "zabcheck.model.zab.logs": ("zabcheck.model.zab.properties.log_consistency", ""),
    "zabcheck.model.zab.order": (
        "zabcheck.model.zab.properties.ordering",
        "delivered=get_delivered deliveries=get_delivered_pair",
    ),
    "zabcheck.model.zab.published": ("zabcheck.model.zab.properties.tla_spec", ""),
    "zabcheck.model.zab.rules": ("zabcheck.model.zab.decisions", ""),
    "zabcheck.model.zab.scope": ("zabcheck.model.zab.scope", "PROTOCOL=PUBLISHED_RULES ids=server_ids"),
    "zabcheck.model.zab.state": ("zabcheck.model.zab.state", "NOTHING=NOTHING_COMMITTED"),
    "zabcheck.model.zab.synchronization": ("zabcheck.model.zab.transitions.synchronization", ""),
    "zabcheck.model.zab.variants": (
        "zabcheck.model.zab.variants",
        "NEED_ESTABLISHED=ESTABLISHED_EPOCH_GOALS PUBLISHED=SPEC_ISSUES variant=register_variant",
    ),
    "zabcheck.model.zookeeper": ("zabcheck.model.zookeeper", ""),
    "zabcheck.model.zookeeper.answers": (
        "zabcheck.model.zookeeper.catalog.client_behavior",
        "DIFFERENCES=BEHAVIOR_RELEASES KNOWN_SINCE=REQUEST_RELEASES answers=get_client_behavior",
    ),
    "zabcheck.model.zookeeper.bugs": (
        "zabcheck.model.zookeeper.catalog.bugs",
        (
            "CATALOGUE=BUGS CHANGE=zabcheck.model.zookeeper.catalog.defects:ONE_RECONFIG Mistake=Defect "
            "OF_DATA=DATA_HARMS OUTSIDE=UNMODELED_BUGS named=find_bug"
        ),
    ),
    "zabcheck.model.zookeeper.candidates": ("zabcheck.model.zookeeper.transitions.election", ""),
    "zabcheck.model.zookeeper.changes": ("zabcheck.model.zookeeper.transitions.reconfiguration", ""),
    "zabcheck.model.zookeeper.checks": ("zabcheck.model.zookeeper.assertions", ""),
    "zabcheck.model.zookeeper.commitment": (
        "zabcheck.model.zookeeper.protocol.commit",
        "commit=commit_proposal counts=counts_toward_quorum has_quorums=has_all_quorums",
    ),
    "zabcheck.model.zookeeper.course": (
        "zabcheck.model.zookeeper.lifecycle",
        (
            "flawless=fix_all_bugs meaning=explain_zxid standing=describe_server status=describe_commit_status "
            "transactions=list_transactions"
        ),
    ),
    "zabcheck.model.zookeeper.election": (
        "zabcheck.model.zookeeper.protocol.election",
        (
            "NOBODY=NULL_VOTE agrees=quorum_agrees beats=is_better_vote begin=start_round "
            "candidate=get_proposed_vote current=make_notification forget_losers=prune_losing_votes "
            "hear_candidate=on_looking_notification hear_settled=on_decided_notification "
            "is_for_oneself=is_self_vote is_supported=can_finalize leads=is_leader_confirmed "
            "look=ensure_round_started on_cut_notification=on_truncated_notification own_vote=make_initial_vote "
            "prefers=prefers_vote settle_on=leave_election tell_all=send_notifications"
        ),
    ),
    "zabcheck.model.zookeeper.ensemble": (
        "zabcheck.model.zookeeper.ensemble",
        "first_history=make_initial_log first_list=make_initial_configuration next_task=find_next_task",
    ),
    "zabcheck.model.zookeeper.events": ("zabcheck.model.zookeeper.state.events", ""),
    "zabcheck.model.zookeeper.examples": (
        "zabcheck.model.zookeeper.scenarios",
        (
            "AFTER_C2=LEADER_DIES_AFTER_C2 DISCARDED=ORPHAN_DISCARDED EXAMPLES=SCENARIOS "
            "PROVOKED=SCRIPTED_TRANSITIONS RUNTIME=RUNTIME_ELECTION RUNTIME_EPOCH=RUNTIME_ELECTION_EPOCH "
            "STARTUP=STARTUP_ELECTION SURVIVES=ORPHAN_SURVIVES"
        ),
    ),
    "zabcheck.model.zookeeper.failover": (
        "zabcheck.model.zookeeper.presets.failover",
        "CAUGHT=CAUGHT_VARIANTS LOST_WRITE=LOST_WRITE_OPTIONS",
    ),
    "zabcheck.model.zookeeper.faults": (
        "zabcheck.model.zookeeper.transitions.faults",
        "lose_votes=drop_notifications runs=is_running",
    ),
    "zabcheck.model.zookeeper.files": ("zabcheck.model.zookeeper.state.storage", ""),
    "zabcheck.model.zookeeper.fle": (
        "zabcheck.model.zookeeper.presets.fle",
        "CAUGHT=CAUGHT_VARIANTS ELECTION=NEEDS_ELECTION_ONLY",
    ),
    "zabcheck.model.zookeeper.goals": (
        "zabcheck.model.zookeeper.properties.reachability",
        "LEADER_CHANGE=LEADER_CHANGE_BOUNDS ZAB=NEEDS_ALL_PHASES serves=is_serving_as",
    ),
    "zabcheck.model.zookeeper.guarantees": (
        "zabcheck.model.zookeeper.properties.durability",
        "committed_before=list_committed_before too_few_disks=describe_under_replication",
    ),
    "zabcheck.model.zookeeper.leader": (
        "zabcheck.model.zookeeper.protocol.leader",
        (
            "discovers=is_discovery_quorum drop=drop_learner epoch_decided=is_epoch_decided "
            "establish=establish_epoch hear_acceptance=record_epoch_ack hear_epoch=record_accepted_epoch "
            "lead=become_leader synchronize=sync_learner"
        ),
    ),
    "zabcheck.model.zookeeper.learner": (
        "zabcheck.model.zookeeper.protocol.learner",
        (
            "STEPS=SYNC_STEP_HANDLERS activates=activate_committed_change commit=commit_pending "
            "expect=check_phase fail_to_accept=on_epoch_write_failure is_idle=is_noop_step "
            "is_next=is_next_unlogged last_received=get_last_received_zxid leave=leave_leader "
            "skip_idle=skip_noop_steps"
        ),
    ),
    "zabcheck.model.zookeeper.liveness": (
        "zabcheck.model.zookeeper.properties.liveness",
        "elected=is_election_complete recovered=is_recovered",
    ),
    "zabcheck.model.zookeeper.local": ("zabcheck.model.zookeeper.properties.per_server", ""),
    "zabcheck.model.zookeeper.log": ("zabcheck.model.zookeeper.state.log", "EMPTY=EMPTY_LOG log_of=make_log"),
    "zabcheck.model.zookeeper.membership": (
        "zabcheck.model.zookeeper.properties.reconfiguration",
        "CHANGING=NEEDS_MEMBERSHIP_CHANGE RECONFIG=NEEDS_RECONFIG",
    ),
    "zabcheck.model.zookeeper.messages": ("zabcheck.model.zookeeper.state.messages", "ENDED=CLOSED_LINK"),
    "zabcheck.model.zookeeper.order": (
        "zabcheck.model.zookeeper.properties.ordering",
        "delivered=get_delivered deliveries=get_delivered_pair",
    ),
    "zabcheck.model.zookeeper.prepared": (
        "zabcheck.model.zookeeper.scenario_setup",
        "serve=set_up_serving take_last=remove_last_txn",
    ),
    "zabcheck.model.zookeeper.presets": (
        "zabcheck.model.zookeeper.presets",
        "make_preset=zabcheck.model.zookeeper.presets.builder:make_preset",
    ),
    "zabcheck.model.zookeeper.proposals": ("zabcheck.model.zookeeper.state.proposals", ""),
    "zabcheck.model.zookeeper.reconfiguration": (
        "zabcheck.model.zookeeper.protocol.reconfiguration",
        (
            "activate=activate_configuration adopt=adopt_configuration complete=commit_configuration "
            "number_first=version_initial_configuration refusal=check_reconfig see=set_last_seen"
        ),
    ),
    "zabcheck.model.zookeeper.releases": (
        "zabcheck.model.zookeeper.catalog.releases",
        (
            "BEHAVIOURS=SWITCHES_BY_RANGE DEFAULT=DEFAULT_RELEASE RELEASES=RELEASE_SWITCHES "
            "bugs_of=list_release_bugs described=describe_releases upgrade_from=find_upgrade_target"
        ),
    ),
    "zabcheck.model.zookeeper.remarks": (
        "zabcheck.model.zookeeper.bug_attribution",
        (
            "LINES=MAX_REMARK_LINES OF_CHANGES=RECONFIG_ONLY_OPTIONS UNLIMITED=SMALLER_IS_WIDER "
            "WIDTH=REMARK_WIDTH remarks=attribute_known_bugs"
        ),
    ),
    "zabcheck.model.zookeeper.scope": (
        "zabcheck.model.zookeeper.scope",
        "called=describe_release subsets=nonempty_subsets",
    ),
    "zabcheck.model.zookeeper.server": (
        "zabcheck.model.zookeeper.state.server",
        "FORWARDED=FORWARDING_STAGES",
    ),
    "zabcheck.model.zookeeper.steps": (
        "zabcheck.model.zookeeper.transitions.replication",
        (
            "HANDLERS=PACKET_HANDLERS hand_over=deliver_silently introduce=run_coarse_discovery "
            "receive=handle_packet"
        ),
    ),
    "zabcheck.model.zookeeper.switches": (
        "zabcheck.model.zookeeper.catalog.switches",
        (
            "LOGGING=FOLLOWER_ONLY_STEPS NEWLEADER=NEWLEADER_STEPS SETTINGS=SWITCH_SETTINGS "
            "UPTODATE=UPTODATE_STEPS shown=format_switch_value switched=parse_switch_settings"
        ),
    ),
    "zabcheck.model.zookeeper.synchronization": (
        "zabcheck.model.zookeeper.protocol.synchronization",
        (
            "committed=make_commit_packets decide=plan_from_memory from_log=plan_from_txn_log plan=plan_sync "
            "walk=plan_from_proposals"
        ),
    ),
    "zabcheck.model.zookeeper.telling": (
        "zabcheck.model.zookeeper.transitions.narration",
        (
            "acknowledged=describe_ack applying=describe_apply elected=describe_election "
            "failing_to_write=describe_log_write_failure handled=describe_packet notified=describe_notification "
            "requested=describe_request stands=describe_election_state synchronizing=describe_sync_step "
            "writing=describe_log_write writing_orphan=describe_orphan_write"
        ),
    ),
    "zabcheck.model.zookeeper.threads": (
        "zabcheck.model.zookeeper.protocol.threads",
        (
            "apply=apply_txn drain=flush_to_disk enqueue=log_request fail_to_write=on_log_write_failure "
            "follow=become_learner forget_role=clear_role_state give_up_partial=discard_partial_sync "
            "learned_from=get_leader load=load_database look=become_looking stop=shut_down"
        ),
    ),
    "zabcheck.model.zookeeper.versions": (
        "zabcheck.model.zookeeper.catalog.versions",
        (
            "FORMERLY=RELEASE_ALIASES LATEST=LATEST_PATCH NUMBERED=NUMBERED_RELEASES RELEASED=RELEASE_NAMES "
            "first_after=list_fix_releases is_among=is_in_ranges known=resolve_release numbers=version_key "
            "spoken=format_ranges"
        ),
    ),
    "zabcheck.numbers": (
        "zabcheck.argument_types",
        (
            "LARGEST=MAX_INTEGER MEMORY=MEMORY_PATTERN memory=parse_memory seconds=parse_seconds "
            "whole=IntegerParser"
        ),
    ),
    "zabcheck.quorum_change": ("zabcheck.quorum_change", "analyse_change=analyse_quorum_change"),
    "zabcheck.reports": ("zabcheck.reports", ""),
    "zabcheck.reports.brief": (
        "zabcheck.reports.tty.summary",
        (
            "Brief=Summary show_brief=print_summary show_next=print_next_commands show_verdict=print_verdict "
            "unfinished=describe_incomplete"
        ),
    ),
    "zabcheck.reports.cases": (
        "zabcheck.reports.ci_formats.suite",
        (
            "AGAIN=REPRODUCE_PREFIX LEVELS=LEVEL_BY_STATUS WIDTH=DETAILS_WIDTH paragraphs=join_paragraphs "
            "prose=wrap_sentences timed=distribute_time told=describe_problems"
        ),
    ),
    "zabcheck.reports.changes": (
        "zabcheck.reports.text.status_changes",
        "change=describe_status_change violations=describe_violations",
    ),
    "zabcheck.reports.checked": ("zabcheck.reports.commands.check_suite", "check_suite=build_check_suite"),
    "zabcheck.reports.ci": (
        "zabcheck.reports.ci_formats.writers",
        "FILES=RENDERERS github_annotations=render_github_annotations",
    ),
    "zabcheck.reports.conformance": (
        "zabcheck.reports.commands.conform",
        (
            "FEW=MAX_LISTED_TRANSITIONS brief_of_conformance=summarize_conformance by_times=sort_by_frequency "
            "conformance_document=serialize_conformance show_conformance=print_conformance"
        ),
    ),
    "zabcheck.reports.console": (
        "zabcheck.reports.tty.console",
        (
            "NARROWEST=MIN_WIDTH STYLES=VERDICT_STYLES beside=print_with_prefix console_for=create_console "
            "cut=print_truncated flow=print_inline_list heading=print_heading say=print_wrapped"
        ),
    ),
    "zabcheck.reports.destination": ("zabcheck.reports.files.atomic_file", "Destination=OutputFile"),
    "zabcheck.reports.diagram": ("zabcheck.reports.diagram", ""),
    "zabcheck.reports.diagram.course": (
        "zabcheck.reports.diagram.lifecycle_svg",
        (
            "CHARACTER=CHAR_WIDTH LANE=LANE_WIDTH LEAST=MIN_LANE_WIDTH LINE=LINE_HEIGHT NARROW=NARROW_WIDTH "
            "SMALL=BADGE_CHAR_WIDTH WORDS=TEXT_COLUMN_WIDTH drawn=render_lifecycle_svg"
        ),
    ),
    "zabcheck.reports.diagram.data": (
        "zabcheck.reports.diagram.data",
        "Beside=BaselineDiff Changed=RowChange Kind=RowKind SAME=SAME_AS_BASELINE",
    ),
    "zabcheck.reports.diagram.events": (
        "zabcheck.reports.diagram.from_recording",
        "of_outcome=build_outcome_diagram",
    ),
    "zabcheck.reports.diagram.formats": (
        "zabcheck.reports.diagram.export",
        (
            "EXPORTS=EXPORTERS LONGEST=MAX_MERMAID_TEXT PARSER=SHIVIZ_PATTERN itf=render_itf "
            "mermaid=render_mermaid picture=render_overview_svg shiviz=render_shiviz"
        ),
    ),
    "zabcheck.reports.diagram.index": ("zabcheck.reports.diagram.index", "index=render_index_page"),
    "zabcheck.reports.diagram.lines": (
        "zabcheck.reports.diagram.terminal",
        "LEAST=MIN_LANE_WIDTH MOST=MAX_LANE_WIDTH show_diagram=print_diagram",
    ),
    "zabcheck.reports.diagram.page": (
        "zabcheck.reports.diagram.page",
        (
            "FRAME=FRAME_STYLE Page=ReportPage SHEET=PAGE_STYLE Table=ReportTable document=render_page "
            "policy_hash=compute_csp_hash"
        ),
    ),
    "zabcheck.reports.diagram.runs": (
        "zabcheck.reports.diagram.from_trace",
        "lane_title=format_lane_title of_performance=build_scenario_diagram of_trace=build_trace_diagram",
    ),
    "zabcheck.reports.diagram.svg": (
        "zabcheck.reports.diagram.svg",
        (
            "CHARACTER=CHAR_WIDTH FOOT=FOOTER_HEIGHT HEAD=HEADER_HEIGHT "
            "LANE=zabcheck.reports.diagram.layout:LANE_WIDTH NAMES=NAME_COLUMN_WIDTH ROW=ROW_HEIGHT "
            "SIDE=zabcheck.reports.diagram.layout:SIDE_PADDING "
            "SLOT=zabcheck.reports.diagram.layout:SLOT_SPACING TITLE=TITLE_HEIGHT "
            "TOLD=DESCRIPTION_COLUMN_WIDTH drawn=render_sequence_svg heads=render_lane_header_svg"
        ),
    ),
    "zabcheck.reports.diagram.xml": (
        "zabcheck.reports.diagram.xml",
        "element=render_element inside=escape_text svg=render_svg_root text=render_text",
    ),
    "zabcheck.reports.differences": (
        "zabcheck.reports.text.value_diff",
        (
            "CLOSING=CLOSING_BRACKETS Compound=BracketedValue OPENING=OPENING_BRACKETS difference=format_diff "
            "fold=collapse_to_width group=split_first_bracketed parse=parse_bracketed shorten=abbreviate"
        ),
    ),
    "zabcheck.reports.estimate": (
        "zabcheck.reports.tty.size_estimate",
        (
            "HIGHEST=MAX_PEAK_FACTOR LONGEST=MAX_LOOKAHEAD_LEVELS SLOW=SLOW_GROWTH WINDOW=FIT_WINDOW "
            "states_left=estimate_remaining_states"
        ),
    ),
    "zabcheck.reports.events": (
        "zabcheck.reports.text.events",
        (
            "clock=format_time_of_day day=format_date finding_facts=list_finding_facts "
            "kind_of=format_event_kind observed=format_event_fields plain=serialize_event "
            "reached=describe_consistent_prefix sentence=describe_event track_title=format_track_title"
        ),
    ),
    "zabcheck.reports.evidence": (
        "zabcheck.reports.artifacts",
        "HERE=FILE_LIST_HEADING PICTURE=DIAGRAM_NAME README=README_NAME evidence=build_evidence_files",
    ),
    "zabcheck.reports.explorer": ("zabcheck.reports.explorer", "page_files=load_page_files"),
    "zabcheck.reports.explorer.story": (
        "zabcheck.reports.explorer.summary",
        "story_document=serialize_violation_summary",
    ),
    "zabcheck.reports.file_kind": ("zabcheck.reports.file_kind", "classify=classify_file"),
    "zabcheck.reports.fingerprint": (
        "zabcheck.reports.ci_formats.sarif_fingerprint",
        "fingerprint=fingerprint_file_line of_line=fingerprint_text_line",
    ),
    "zabcheck.reports.folder": ("zabcheck.reports.files.atomic_directory", "Folder=OutputDirectory"),
    "zabcheck.reports.followed": (
        "zabcheck.reports.text.lifecycle",
        (
            "EXPECTED=EXPECTED_LABEL MISTAKE=ROOT_CAUSE_LABEL MOST=MAX_UNMERGED_EVENTS actor=format_actor "
            "format_actors=zabcheck.model.formatting:join_with_and heading=format_lifecycle_heading "
            "is_missed=is_relied_on lines=format_lifecycle mistake=format_root_cause "
            "several=zabcheck.model.formatting:join_with_and thing=format_subject "
            "told=describe_lifecycle_events when=format_event_time"
        ),
    ),
    "zabcheck.reports.gate": (
        "zabcheck.reports.commands.gate",
        (
            "Answer=GateResult Board=ProgressBoard MARKS=STATUS_MARKS STORY=SUMMARY_PARAGRAPHS "
            "WORDS=STATUS_DESCRIPTIONS brief_of_gate=summarize_gate claim=_describe_counts "
            "document=serialize_gate show_cases=_print_cases show_gate=print_gate verdict=decide_gate_verdict"
        ),
    ),
    "zabcheck.reports.graph": (
        "zabcheck.reports.diagram.state_graph",
        (
            "CHARACTER=CHAR_WIDTH HIGH=MIN_NODE_HEIGHT LEVEL=LEVEL_SPACING MOST_FIELDS=MAX_LABEL_FIELDS "
            "WIDE=MIN_NODE_WIDTH as_json=render_json as_networkx=to_networkx dot=render_dot "
            "graphml=render_graphml labels=build_node_labels svg=render_svg"
        ),
    ),
    "zabcheck.reports.guarantees": ("zabcheck.reports.commands.guarantees", ""),
    "zabcheck.reports.incident": (
        "zabcheck.reports.text.incident",
        (
            "FOLLOWERS=zabcheck.traces.results.incident:NO_QUORUM_PATTERN MOST_REASONS=MAX_ERROR_GROUPS "
            "NO_QUORUM_PATTERN=zabcheck.traces.results.incident:NO_QUORUM_PATTERN "
            "REMEDIES=zabcheck.traces.diagnosis.advice:REMEDIES Remedy=zabcheck.traces.diagnosis.advice:Remedy "
            "answer=describe_incident next_step=zabcheck.traces.diagnosis.advice:recommend_next_step "
            "recommend_next_step=zabcheck.traces.diagnosis.advice:recommend_next_step servers=format_servers"
        ),
    ),
    "zabcheck.reports.json": (
        "zabcheck.reports.json",
        (
            "document=serialize_check_result encode=encode_with_versions "
            "performance_document=serialize_scenario trace_document=serialize_trace"
        ),
    ),
    "zabcheck.reports.junit": ("zabcheck.reports.ci_formats.junit", "junit=render_junit"),
    "zabcheck.reports.legible": (
        "zabcheck.reports.text.sanitize",
        (
            "LONGEST=MAX_LINE_LENGTH LONGEST_NAME=MAX_NAME_LENGTH LONGEST_PASSAGE=MAX_TEXT_LENGTH "
            "bounded=sanitize_line legible=replace_controls named=sanitize_name passage=sanitize_text"
        ),
    ),
    "zabcheck.reports.markdown": ("zabcheck.reports.ci_formats.markdown", "markdown=render_markdown"),
    "zabcheck.reports.pages": (
        "zabcheck.reports.html",
        (
            "page_of=build_check_page page_of_outcome=build_validation_page "
            "page_of_performance=build_scenario_page page_of_refinement=build_refinement_page"
        ),
    ),
    "zabcheck.reports.places": (
        "zabcheck.reports.ci_formats.source_location",
        "in_checkout=relative_to_checkout location=parse_location",
    ),
    "zabcheck.reports.progress": (
        "zabcheck.reports.tty.progress",
        (
            "BARS=SPARKLINE_BARS INTERVAL=LOG_INTERVAL_SECONDS LiveDisplay=LiveReporter LogLines=LogReporter "
            "Pace=RateEstimator RECENT=RATE_WINDOW_SECONDS REFRESH=REFRESH_SECONDS Silent=ProgressReporter "
            "reporter_for=create_reporter"
        ),
    ),
    "zabcheck.reports.proof": (
        "zabcheck.reports.commands.prove",
        (
            "Stages=StagePrinter brief_of_proof=summarize_proof proof_document=serialize_proof "
            "show_proof=print_proof"
        ),
    ),
    "zabcheck.reports.quantities": (
        "zabcheck.reports.text.humanize",
        (
            "count=format_count duration=format_duration listed=join_with_and "
            "probability_below=format_probability_bound rate=format_rate rough=format_approximate "
            "size=format_bytes"
        ),
    ),
    "zabcheck.reports.quorum_change": (
        "zabcheck.reports.commands.quorum_change",
        (
            "WAYS=METHOD_DESCRIPTIONS brief_of_change=summarize_quorum_change "
            "change_document=serialize_quorum_change show_change=print_quorum_change"
        ),
    ),
    "zabcheck.reports.quorums": (
        "zabcheck.reports.commands.quorum",
        (
            "brief_of_quorums=summarize_quorums quorums_document=serialize_quorums rule=describe_quorum_rule "
            "show_quorums=print_quorums"
        ),
    ),
    "zabcheck.reports.refinement": (
        "zabcheck.reports.commands.refine",
        (
            "brief_of_refinement=summarize_refinement refinement_document=serialize_refinement "
            "show_refinement=print_refinement"
        ),
    ),
    "zabcheck.reports.regression_test": (
        "zabcheck.reports.regression_test",
        "literal=format_string_literal regression_test=generate_regression_test",
    ),
    "zabcheck.reports.releases": (
        "zabcheck.reports.commands.releases",
        (
            "HARMFUL=DATA_HARM_PHRASE answer=summarize_release show_bug=print_bug show_bugs=print_bug_list "
            "show_release=print_release show_releases=print_release_table"
        ),
    ),
    "zabcheck.reports.replay": (
        "zabcheck.reports.commands.replay",
        "brief_of_replay=summarize_replay replay_document=serialize_replay show_replay=print_replay",
    ),
    "zabcheck.reports.sarif": ("zabcheck.reports.ci_formats.sarif", "SCHEMA=SCHEMA_URL sarif=render_sarif"),
    "zabcheck.reports.statistics": (
        "zabcheck.reports.diagram.charts",
        (
            "FOOT=BOTTOM_MARGIN HEAD=TITLE_HEIGHT LEFT=AXIS_LEFT NAMES=NAME_COLUMN_WIDTH "
            "NUMBERS=NUMBER_COLUMN_WIDTH ROW=ROW_HEIGHT TOP=TOP_MARGIN charts_of=build_search_charts "
            "facts_of=list_search_statistics statistics=render_statistics_svg"
        ),
    ),
    "zabcheck.reports.sweep": (
        "zabcheck.reports.commands.sweep",
        (
            "NOT_ASKED=NOT_RUN_MESSAGE Row=SweepRow WORST_FIRST=VERDICTS_BY_SEVERITY "
            "brief_of_sweep=summarize_sweep document=serialize_sweep unasked=build_interrupted_suite"
        ),
    ),
    "zabcheck.reports.terminal": ("zabcheck.reports.commands.check_verbose", ""),
    "zabcheck.reports.timeline": (
        "zabcheck.reports.tty.timeline",
        (
            "GAP=MIN_GAP_SECONDS label=format_event_source show_timeline=print_timeline "
            "told=format_event_details"
        ),
    ),
    "zabcheck.reports.trace": (
        "zabcheck.reports.tty.trace",
        (
            "FEW=MAX_SUMMARY_STEPS Labels=FieldLabels Steps=StepPrinter clause_of=format_conclusion "
            "show_clause=print_conclusion show_performance=print_scenario show_steps=print_trace_steps "
            "show_story=print_trace_summary"
        ),
    ),
    "zabcheck.reports.validated": (
        "zabcheck.reports.commands.validate_suite",
        "validation_suite=build_validation_suite",
    ),
    "zabcheck.reports.validation": (
        "zabcheck.reports.commands.validate",
        (
            "PLACE=LOCATION_PATTERN UNITS=UNIT_BY_SEPARATOR brief_of_outcome=summarize_outcome "
            "coverage_document=build_coverage_document finding_document=build_finding_document "
            "places_of=format_finding_locations resemblance=describe_matching_bug "
            "validation_document=build_validation_document"
        ),
    ),
    "zabcheck.reports.verdict": (
        "zabcheck.reports.commands.check_summary",
        (
            "brief_of=summarize_check claim_of=describe_verdict known_in=list_known_bug_remarks "
            "what_becomes=describe_trace_ending wrong=describe_violation"
        ),
    ),
    "zabcheck.reports.watched": (
        "zabcheck.reports.tty.watch_expressions",
        (
            "Expression=WatchExpression FALSE=FALSY_VALUES WIDEST=MAX_VALUE_WIDTH is_true=is_truthy "
            "parts_of=split_elements show_watched=print_watch_values watched=parse_watch_expressions"
        ),
    ),
    "zabcheck.reports.written": (
        "zabcheck.reports.result_reader",
        (
            "Count=NonNegativeInt WrittenDifference=StoredDivergence WrittenProperty=StoredProperty "
            "WrittenResult=StoredResult WrittenSimulation=StoredSimulation WrittenTrace=StoredTrace"
        ),
    ),
    "zabcheck.testing": ("zabcheck.testing", ""),
    "zabcheck.testing.checking": (
        "zabcheck.testing.check_fixture",
        "Check=CheckFixture Claims=ModelAssertions",
    ),
    "zabcheck.testing.kazoo": ("zabcheck.testing.kazoo", ""),
    "zabcheck.testing.kazoo.connection": (
        "zabcheck.testing.kazoo.connection",
        (
            "Connection=ModelConnection ERRORS=KAZOO_ERRORS EVENTS=EVENT_TYPE_CODES Handler=CooperativeHandler "
            "Ordered=OrderedSet ROOT=ROOT_EXISTS Reply=Translation data=encode_data stat=build_stat "
            "text=decode_data translated=translate_request"
        ),
    ),
    "zabcheck.testing.kazoo.model": (
        "zabcheck.testing.kazoo.model",
        (
            "ALONE=SETUP_REMEDY NEVER_ALONE=NEVER_EXCLUSIVE alone=run_in_isolation "
            "exclusive=is_mutually_exclusive model_of=build_kazoo_model names_exclusive=references_exclusive "
            "settle=set_task told=resume_client works=has_not_failed"
        ),
    ),
    "zabcheck.testing.kazoo.picture": (
        "zabcheck.testing.kazoo.state_hash",
        (
            "ATOMS=ATOMIC_TYPES CHANGING=MUTABLE_CLIENT_ATTRIBUTES HEAP=HEAP_TYPE_FLAG ITERATORS=ITERATOR_TYPES "
            "METHOD=METHOD_DESCRIPTOR Unseen=OpaqueObject WRITTEN_IN_C=C_FUNCTION_TYPES picture=hash_state"
        ),
    ),
    "zabcheck.testing.kazoo.process": (
        "zabcheck.testing.kazoo.process",
        (
            "Code=KazooProcess FAILED=FAILURE_PREFIX LONGEST=MAX_MESSAGES TIME_IS_UP=TIMEOUT_ERROR "
            "shown=format_error"
        ),
    ),
    "zabcheck.testing.kazoo.stack": (
        "zabcheck.testing.kazoo.frame_stack",
        "KNOWN=CAN_READ_FRAMES unfinished=read_value_stack",
    ),
    "zabcheck.testing.kazoo.surroundings": (
        "zabcheck.testing.kazoo.patches",
        (
            "Nowhere=NullStream PATIENCE=RUN_TIMEOUT TROUBLE=EXPECTED_ERRORS patience=limit_run_time "
            "surroundings=apply_patches"
        ),
    ),
    "zabcheck.testing.kazoo.threads": (
        "zabcheck.testing.kazoo.scheduler",
        (
            "Condition=zabcheck.testing.kazoo.synchronization:Condition "
            "Event=zabcheck.testing.kazoo.synchronization:Event Lock=zabcheck.testing.kazoo.synchronization:Lock "
            "Name=DeterministicUUID OURS=zabcheck.testing.kazoo.source_lines:LIBRARY_PACKAGES Over=ReplayFinished "
            "Pictured=StateHashable Queue=zabcheck.testing.kazoo.synchronization:Queue "
            "RLock=zabcheck.testing.kazoo.synchronization:RLock Refused=UnexplorableCode Thread=CooperativeThread "
            "line=locate_user_line place=zabcheck.testing.kazoo.source_lines:locate_user_call "
            "run_with=use_scheduler running=get_scheduler"
        ),
    ),
    "zabcheck.testing.plugin": ("zabcheck.testing.plugin", "MARK=RECORDINGS_MARKER"),
    "zabcheck.testing.recordings": (
        "zabcheck.testing.recording_fixture",
        "Recording=RecordingFixture matching=find_recordings",
    ),
    "zabcheck.testing.verdicts": (
        "zabcheck.testing.failures",
        "one_line_for_mistakes=fail_on_checker_error place=locate_assertion refuse=fail_test",
    ),
    "zabcheck.traces": ("zabcheck.traces", ""),
    "zabcheck.traces.accounts": (
        "zabcheck.traces.ingest.deduplication",
        "Accounts=SourceSelection settle=select_sources",
    ),
    "zabcheck.traces.addresses": (
        "zabcheck.traces.readers.pcap.addresses",
        "Addresses=SidResolver MOST_ADDRESSES=MAX_ADDRESSES OWN=LOOPBACK_ADDRESSES",
    ),
    "zabcheck.traces.capture": (
        "zabcheck.traces.readers.pcap.segments",
        (
            "DAMAGE=FRAME_DECODE_ERRORS Gap=CaptureGap LINKS=LINK_DECODERS LONGEST_BLOCK=MAX_BLOCK_BYTES "
            "Segment=TcpSegment normal=normalize_host segments=read_tcp_segments"
        ),
    ),
    "zabcheck.traces.causes": (
        "zabcheck.traces.diagnosis.happens_before",
        (
            "Causes=HappensBefore MOST=MAX_TRACKED_EVENTS Moment=TimedEvent RACE=MAX_INVERSION_SECONDS "
            "ROUGH=SKEW_TOLERANCE_SECONDS ZONE=UTC_OFFSET_STEP_SECONDS clock_of=get_clock_name"
        ),
    ),
    "zabcheck.traces.client_history": (
        "zabcheck.traces.readers.client_history",
        "LONGEST_LINE=MAX_LINE_BYTES read=read_client_history",
    ),
    "zabcheck.traces.configurations": (
        "zabcheck.traces.membership.config_events",
        (
            "configuration_of=decode_configuration configured=encode_configuration found_in=parse_config_text "
            "members_of=encode_membership proposed_in=parse_reconfig_transaction quorums_of=decode_quorums "
            "succession_of=build_config_history"
        ),
    ),
    "zabcheck.traces.course": (
        "zabcheck.traces.diagnosis.lifecycle",
        (
            "AT_ONCE=MERGE_WINDOW_SECONDS Course=LifecycleTracker HANDLED=EVENT_HANDLERS Stopped=ProcessStopped "
            "Turn=LifecycleStep format_server_name=zabcheck.model.formatting:format_server_name "
            "name=zabcheck.model.formatting:format_server_name together=zabcheck.model.formatting:join_with_and"
        ),
    ),
    "zabcheck.traces.coverage": (
        "zabcheck.traces.coverage",
        (
            "Coverage=CoverageTracker DECIDED=TRANSITIONS_BY_ROLE PACKETS=TRANSITION_BY_PACKET "
            "PHASES=ROLE_PHASES SHOWN=TRANSITIONS_BY_EVENT SYNCHRONIZED=TRANSITION_BY_SYNC_MODE"
        ),
    ),
    "zabcheck.traces.disk": (
        "zabcheck.traces.readers.data_dir",
        "LEFT_OVER=IGNORED_FILES read=read_data_dir read_log=read_transaction_log",
    ),
    "zabcheck.traces.finder": (
        "zabcheck.traces.ingest.discovery",
        (
            "ALONE=STANDALONE_MAIN_CLASS CAPTURES=CAPTURE_MAGIC_NUMBERS CONFIGURATION=CONFIG_FILE_PATTERN "
            "CONSOLE=CONSOLE_PREFIX Found=DiscoveredFiles LOGGING=LOGGING_CONFIG_PATTERN "
            "NAMED=zabcheck.traces.ingest.owners:SERVER_FOLDER_PATTERN "
            "SERVER_FOLDER_PATTERN=zabcheck.traces.ingest.owners:SERVER_FOLDER_PATTERN "
            "PEEKED=SNIFF_BYTES PLACE=UNKNOWN_OWNER_HINT "
            "PROSE=DOCUMENT_FILE_PATTERN SERVER_LINE=SERVER_LINE_PATTERN find=discover_files peek=read_prefix"
        ),
    ),
    "zabcheck.traces.finding": (
        "zabcheck.traces.results.finding",
        (
            "cut=find_consistent_prefix gathered=merge_duplicate_findings looks_like=describe_known_bug "
            "view_of=find_view_index"
        ),
    ),
    "zabcheck.traces.following": (
        "zabcheck.traces.live",
        "Following=LiveValidator MOST_LANDMARKS=MAX_CONTEXT_EVENTS SETTLED=FLUSH_AFTER_SECONDS",
    ),
    "zabcheck.traces.given": (
        "zabcheck.traces.ingest.inputs",
        "PACKED=ARCHIVE_SIGNATURES given=expand_inputs",
    ),
    "zabcheck.traces.growing": (
        "zabcheck.traces.readers.logs.tail",
        (
            "AT_ONCE=LINES_PER_POLL Growing=LogTailer PREFIX=SPOOL_FILE_PREFIX Spool=StdinSpool "
            "identity=get_file_id"
        ),
    ),
    "zabcheck.traces.incident": (
        "zabcheck.traces.results.incident",
        (
            "Complaint=ReportedError Damage=DamagedFile "
            "ELECTION_GRACE_SECONDS=zabcheck.traces.rules.availability:ELECTION_GRACE_SECONDS Loss=DataLoss "
            "MAX_CONNECT_ATTEMPTS=zabcheck.traces.rules.availability:MAX_CONNECT_ATTEMPTS "
            "MAX_JOIN_ATTEMPTS=zabcheck.traces.rules.availability:MAX_JOIN_ATTEMPTS "
            "MOST_TRIES=zabcheck.traces.rules.availability:MAX_JOIN_ATTEMPTS "
            "PATIENCE=zabcheck.traces.rules.availability:ELECTION_GRACE_SECONDS "
            "ROUNDS=zabcheck.traces.rules.availability:MAX_CONNECT_ATTEMPTS Replaced=ReplacedDisk "
            "build_incident=zabcheck.traces.rules.incident_builder:build_incident clock=format_log_time "
            "incident=zabcheck.traces.rules.incident_builder:build_incident"
        ),
    ),
    "zabcheck.traces.itf": (
        "zabcheck.traces.readers.itf",
        (
            "DEEPEST=MAX_DEPTH FIRST=INITIAL_TRANSITION NAMES=ACTION_KEYS PICKS=NONDET_PICKS_KEY "
            "read=read_itf_trace shown=format_itf_value"
        ),
    ),
    "zabcheck.traces.jsonl": ("zabcheck.traces.jsonl", "LONGEST=MAX_LINE_BYTES"),
    "zabcheck.traces.ledger": (
        "zabcheck.traces.rules.base",
        (
            "Handlers=EventHandlers Ledger=ValidationContext MOST_FINDINGS=MAX_FINDINGS Property=TraceProperty "
            "evidence=declare_property"
        ),
    ),
    "zabcheck.traces.log_file": (
        "zabcheck.traces.readers.logs.files",
        (
            "FALLS=MIN_TIME_DECREASES LOOKED_AT=SAMPLE_LINES MOST_WAITING=MAX_STARTUP_LINES UTF_16=UTF_16_BOMS "
            "logs_in=split_server_logs"
        ),
    ),
    "zabcheck.traces.log_json": (
        "zabcheck.traces.readers.logs.json_layout",
        (
            "DEEPEST=MAX_DEPTH Fields=JsonMatch ORIGINS=ORIGIN_KEY_HINTS Path=FieldPath "
            "infer_json=infer_json_layout"
        ),
    ),
    "zabcheck.traces.log_layout": (
        "zabcheck.traces.readers.logs.layout",
        (
            "CLASS=CLASS_NAME_PATTERN LONGEST_PART=MAX_THREAD_NAME_BYTES Layout=LogLayout "
            "MOST_TRIED=MAX_CANDIDATES MOST_WORDS=MAX_PREFIX_WORDS Parts=LineFields Pattern=RegexLayout "
            "SEARCHED=MESSAGE_SEARCH_BYTES STAMP=DATE_AND_MINUTE TEXT_ONLY=MESSAGE_ONLY_LAYOUT "
            "TIME=TIMESTAMP_PATTERN UPSTREAM=DEFAULT_LAYOUT front_like=compile_prefix_pattern "
            "infer=infer_layout origin_of=extract_origin"
        ),
    ),
    "zabcheck.traces.log_lines": (
        "zabcheck.traces.readers.logs.lines",
        (
            "COLOURS=ANSI_ESCAPE_PATTERN EXHAUSTED=OUT_OF_MEMORY_ERROR FOLLOWING_LINES=MAX_CONTINUATION_LINES "
            "LONGEST=MAX_LINE_BYTES Layouts=LayoutCache Line=LogLine MOST_CLASSES=MAX_CACHED_CLASSES "
            "MOST_LAYOUTS=MAX_LAYOUTS Readable=LineReader STAMPS=TIMESTAMP_FORMATS Tally=ParseStats "
            "log_lines=read_log_lines"
        ),
    ),
    "zabcheck.traces.log_table": (
        "zabcheck.traces.readers.logs.patterns",
        (
            "AT_LEADER=LEADER_PATTERNS AT_LEARNER=LEARNER_PATTERNS BY_CLASS=PATTERNS_BY_CLASS "
            "CLASSES=LOGGER_CLASSES ELECTION=ELECTION_PATTERNS FIRST=READING_CONFIG_MESSAGE "
            "OWN_ID=OWN_ID_PATTERN ROLE=ROLE_PATTERNS Row=MessagePattern START=STARTUP_PATTERNS "
            "STARTING=STARTING_PEER_MESSAGE STARTS=PREFIXES_BY_CLASS STEERED=DEBUGGER_ROUND_MESSAGE "
            "STORAGE=STORAGE_PATTERNS TABLE=MESSAGE_PATTERNS TELLING=MIN_DISTINCTIVE_PREFIX "
            "TEXTS=KNOWN_MESSAGE_PATTERN THREAD=KNOWN_THREAD_PATTERN "
            "TEXT_LIMIT=zabcheck.traces.readers.logs.message_pattern:MAX_TEXT_CHARS "
            "address=parse_address d=capture_decimal decimal_hex=parse_long_as_hex epoch_of=parse_zxid_epoch "
            "h=capture_hex last_part=strip_directory limited=truncate_text number=parse_long "
            "recognise=match_message row=define_message sids=parse_sids tells_all=logs_sync_details "
            "zxid=parse_hex"
        ),
    ),
    "zabcheck.traces.members": (
        "zabcheck.traces.membership.members",
        "LARGE=UNBOUNDED Members=RecordedEnsemble members=build_recorded_ensemble",
    ),
    "zabcheck.traces.minimise": (
        "zabcheck.traces.diagnosis.shrink",
        "MOST_MINIMISED=MAX_SHRUNK_FINDINGS minimised=shrink_findings",
    ),
    "zabcheck.traces.outcome": (
        "zabcheck.traces.results.outcome",
        "Covered=ModelCoverage Judged=PropertyOutcome Shown=RelevantEvent",
    ),
    "zabcheck.traces.recording": (
        "zabcheck.traces.ingest.recording",
        "HEAD=RELEASE_SEARCH_BYTES VERSION=RELEASE_PATTERN Whole=OpenRecording by_clock=merge_by_wall_clock",
    ),
    "zabcheck.traces.redaction": (
        "zabcheck.traces.ingest.redaction",
        (
            "DOMAIN=zabcheck.traces.ingest.redaction.free_text:QUALIFIED_HOSTNAME "
            "ENDING=zabcheck.traces.ingest.redaction.pseudonyms:FILE_SUFFIX_PATTERN "
            "FIELDS=zabcheck.traces.ingest.redaction.redactor:FIELD_REDACTORS "
            "HEX=zabcheck.traces.ingest.redaction.free_text:IPV6_GROUP "
            "IP=zabcheck.traces.ingest.redaction.free_text:IP_ADDRESS "
            "NUMBERED=zabcheck.traces.ingest.redaction.pseudonyms:SEQUENTIAL_NODE_PATTERN "
            "NUMBERS=zabcheck.traces.ingest.redaction.redactor:SENSITIVE_NUMERIC_FIELDS "
            "OWN=zabcheck.traces.ingest.redaction.pseudonyms:STANDARD_FILE_PATTERN "
            "PLACE=zabcheck.traces.ingest.redaction.pseudonyms:POSITION_SUFFIX_PATTERN "
            "SYSTEM=zabcheck.traces.ingest.redaction.pseudonyms:SYSTEM_NODES "
            "TEXT=zabcheck.traces.ingest.redaction.free_text:SEPARATOR_PATTERN "
            "Names=Redactor Redacted=RedactedRecording "
            "redacted=redact_recording redacted_message=redact_error_message"
        ),
    ),
    "zabcheck.traces.refinement": (
        "zabcheck.traces.step_matching.adapter",
        "AFTER=STEPS_AFTER BEFORE=STEPS_BEFORE RUN=REFINEMENT_PROPERTY refined=validate_step_recording",
    ),
    "zabcheck.traces.rotation": (
        "zabcheck.traces.readers.logs.rotation",
        (
            "COMPRESSED=COMPRESSED_SUFFIX_PATTERN DATED=DATE_PATTERN NUMBERED=INDEX_SUFFIX_PATTERN "
            "order_rotated=sort_rotated_files"
        ),
    ),
    "zabcheck.traces.rules": ("zabcheck.traces.rules", ""),
    "zabcheck.traces.rules.beliefs": (
        "zabcheck.traces.rules.logs.election_states",
        (
            "Belief=PossibleElectionState NOWHERE=NULL_OUTBOX Nowhere=NullOutbox ROLES=ROLE_BY_NAME "
            "looking=make_looking_server memberships=list_possible_memberships "
            "notification=to_model_notification round_of=decode_round"
        ),
    ),
    "zabcheck.traces.rules.careers": (
        "zabcheck.traces.rules.server_status",
        (
            "Career=ServerStatus Careers=ServerStatusRule "
            "MOST_REASONS=zabcheck.traces.rules.server_state:MAX_DISTINCT_ERRORS "
            "Told=zabcheck.traces.rules.server_state:ErrorOccurrences "
            "short=zabcheck.traces.rules.server_state:strip_exception_class"
        ),
    ),
    "zabcheck.traces.rules.clients": (
        "zabcheck.traces.rules.client.session_consistency",
        (
            "ANSWERED=ACKNOWLEDGED_WRITES CHANGES=DATA_WRITE_OPCODES Clients=SessionConsistencyRule "
            "FIFO=CLIENT_ORDER FORWARD=MONOTONIC_READS Node=NodeOperations READS=READS_EXPLAINED "
            "Session=SessionView"
        ),
    ),
    "zabcheck.traces.rules.connections": (
        "zabcheck.traces.rules.connections",
        (
            "ACTIVATIONS=RECONFIG_COMMIT_TYPES COMMITS=COMMIT_TYPES INFO=LEARNER_INFO_TYPES "
            "INFORMS=INFORM_TYPES LearnerConnections=ConnectionTable MOST_CONNECTIONS=MAX_CONNECTIONS "
            "OF_LEARNERS=LEARNER_ONLY_TYPES PROPOSALS=PROPOSAL_TYPES SYNCS=SYNC_TYPES T=ConnectionT"
        ),
    ),
    "zabcheck.traces.rules.contenders": (
        "zabcheck.traces.rules.client.lock_queues",
        (
            "CLOSE=CLOSE_SESSION Contenders=LockQueueRule NUMBERED=SEQUENTIAL_PATH Standing=QueueNodes "
            "TWICE=NOBODY_TWICE"
        ),
    ),
    "zabcheck.traces.rules.copies": (
        "zabcheck.traces.rules.ack_tracker",
        (
            "Ack=ProposalAck BUG=STALE_ACK_BUG Copies=AckTracker MOST_COMMITTED=MAX_COMMITTED_PROPOSALS "
            "MOST_PROPOSALS=MAX_PROPOSALS Return=Rollback Scarce=UnderReplicatedCommit "
            "build_under_replicated_finding=build_under_replicated_violation "
            "format_sids=zabcheck.reports.text.findings.base:format_sids may_have_more=explain_unreported_log "
            "named=zabcheck.reports.text.findings.base:format_sids outlook=describe_data_loss "
            "scarce=build_under_replicated_violation"
        ),
    ),
    "zabcheck.traces.rules.deliveries": (
        "zabcheck.traces.rules.logs.vote_delivery",
        (
            "Cast=VoteValue DELIVERED=VOTE_DELIVERY Deliveries=VoteDeliveryRule NAMED=LEADER_NAMED "
            "Seen=ObservedVote Voter=SenderVoteLog"
        ),
    ),
    "zabcheck.traces.rules.elections": (
        "zabcheck.traces.rules.logs.elections",
        (
            "BALLOTS=VOTE_ORDER Candidate=ElectionReplay DECISION=DECISION_SUPPORT Elections=ElectionRule "
            "MOST_BELIEFS=MAX_POSSIBLE_STATES same=is_same_vote"
        ),
    ),
    "zabcheck.traces.rules.epochs": (
        "zabcheck.traces.rules.logs.epochs",
        (
            "Activations=EpochRule DISCARDED=DISCARDED_STAYS_DISCARDED KEPT=ACK_DURABILITY "
            "LeadershipInLog=LoggedLeadership Life=Incarnation ONE_LEADER=ONE_LEADER_PER_EPOCH "
            "ORDER=EPOCHS_MONOTONE SUPPORT=ACTIVATION_SUPPORT TRUTH=VOTE_TRUTH"
        ),
    ),
    "zabcheck.traces.rules.histories": (
        "zabcheck.traces.rules.disk_consistency",
        (
            "BUG=LOG_GAP_BUG DISCARDED=DISCARDED_STAYS_DISCARDED FILES=EPOCH_FILES HOLES=LOG_CONTIGUITY "
            "Histories=DiskConsistencyRule History=DiskHistory KEPT_RECORDS=MAX_CACHED_RECORDS "
            "PREFIX=TOTAL_ORDER SAME=SAME_ZXID"
        ),
    ),
    "zabcheck.traces.rules.membership": ("zabcheck.traces.rules.membership", "Membership=MembershipRule"),
    "zabcheck.traces.rules.promises": (
        "zabcheck.traces.rules.client.recipe_safety",
        (
            "Client=ClientClaims EXCLUSIVE=EXCLUSION_PROPERTIES OTHERS=OTHER_PROPERTIES "
            "Promises=RecipeSafetyRule Right=ClaimInterval"
        ),
    ),
    "zabcheck.traces.rules.quorums": (
        "zabcheck.traces.rules.packets.quorums",
        (
            "LeadershipOnWire=CapturedLeadership MEETINGS=MAX_SERVER_PAIRS MemberConnection=LearnerSyncState "
            "OPAQUE_PROTOCOLS=zabcheck.traces.readers.pcap.parser:OPAQUE_PROTOCOLS Quorums=CaptureQuorumRule "
            "SECRET=zabcheck.traces.readers.pcap.parser:OPAQUE_PROTOCOLS UNCHANGED=MEMBERSHIP_TRACK "
            "format_packet_zxid=zabcheck.reports.text.findings.packets:format_packet_zxid "
            "zxid_of=zabcheck.reports.text.findings.packets:format_packet_zxid"
        ),
    ),
    "zabcheck.traces.rules.reigns": (
        "zabcheck.traces.rules.packets.leader_epochs",
        (
            "ACTIVATED=ACTIVATION_SUPPORT CAPTURE=NEEDS_FULL_CAPTURE COMMITTED=COMMIT_SUPPORT "
            "FIRST=SHOWS_ACKS_FIRST INITIAL=LEADER_LOG_COMPLETENESS OFFERED=EPOCH_SUPPORT "
            "ONE=ONE_LEADER_PER_EPOCH REIGNS=MAX_LEADERSHIPS REMEMBERED=MAX_CACHED_PROPOSALS "
            "Reigns=LeaderEpochRule SAME=SAME_ZXID"
        ),
    ),
    "zabcheck.traces.rules.survival": (
        "zabcheck.traces.rules.durability",
        "KEPT=COMMIT_DURABILITY ORIGIN=INTEGRITY Survival=DurabilityRule",
    ),
    "zabcheck.traces.rules.suspicions": (
        "zabcheck.traces.rules.packets.deferred_findings",
        "MOST_SUSPICIONS=MAX_DEFERRED_FINDINGS Suspicions=DeferredFindings capture_of=get_capture_name",
    ),
    "zabcheck.traces.rules.synchronization": (
        "zabcheck.traces.rules.logs.synchronization",
        (
            "AGREEMENT=SYNC_AGREEMENT Choice=SyncChoice DECISION=SYNC_DECISION "
            "Synchronization=SynchronizationRule allowed=enumerate_sync_choices "
            "format_sync=zabcheck.reports.text.findings.logs:format_sync matching=find_maximum_matching "
            "shown=zabcheck.reports.text.findings.logs:format_sync windows=enumerate_committed_logs"
        ),
    ),
    "zabcheck.traces.rules.transactions": (
        "zabcheck.traces.rules.logs.transactions",
        (
            "ORDER=COMMIT_ORDER PROPOSED=PROPOSAL_ORDER Pipeline=TransactionPipeline QUORUM=COMMIT_SUPPORT "
            "REMEMBERED=MAX_CACHED_DIGESTS TREES=TREE_AGREEMENT Transactions=TransactionRule"
        ),
    ),
    "zabcheck.traces.rules.wire": (
        "zabcheck.traces.rules.packets.packet_order",
        (
            "ACKNOWLEDGED=ACK_CONSISTENT ANSWER=EPOCH_ANSWER COMMITTED=COMMIT_CONSISTENT CONTENT=SYNC_CONTENT "
            "LEADER=LEADER_TRANSITIONS LEARNER=LEARNER_TRANSITIONS NEEDS=REQUIRED_PEER_STAGES "
            "PACKETS=PACKET_ORDER PROPOSED=PROPOSAL_CONSISTENT StagedConnection=ConnectionProtocolState "
            "Wire=PacketOrderRule"
        ),
    ),
    "zabcheck.traces.rules.zxid_runs": (
        "zabcheck.traces.rules.zxid_ranges",
        "Firsts=EpochStartTracker MOST_RUNS=MAX_RANGES Runs=ZxidRanges follows=is_successor",
    ),
    "zabcheck.traces.server_log": (
        "zabcheck.traces.readers.logs.parser",
        (
            "INTRODUCTIONS=STARTUP_MESSAGES MEANINGS=MESSAGE_HANDLERS "
            "MOST_THREADS=zabcheck.traces.readers.logs.incarnation:MAX_LEARNER_THREADS "
            "MYID=THREAD_MYID_PATTERN OWN_ACK=SYNC_THREAD_PATTERN named_in=extract_server_id "
            "read=parse_server_log reader_of=ServerLogParser"
        ),
    ),
    "zabcheck.traces.step_tracks": ("zabcheck.traces.step_matching.tracks", "Item=RecordedStep"),
    "zabcheck.traces.steps": (
        "zabcheck.traces.step_matching.recorder",
        "ENVIRONMENT=ENVIRONMENT_TRACK StepWriter=StepRecorder hide=hide_steps track_of=get_step_track",
    ),
    "zabcheck.traces.stepsearch": (
        "zabcheck.traces.step_matching.search",
        (
            "Attempt=MatchAttempt Attempted=AccessSummary BoundError=SearchLimitError Frame=SearchFrame "
            "KEPT=MAX_FURTHEST_STATES PATIENCE=RESTART_STATES_PER_STEP Place=TrackPosition Search=TraceSearch"
        ),
    ),
    "zabcheck.traces.stepwise": (
        "zabcheck.traces.step_matching.validate",
        "Judge=RunPropertyChecker LIMITS=DEFAULT_LIMITS Verdict=StepVerdict",
    ),
    "zabcheck.traces.story": (
        "zabcheck.traces.diagnosis.root_cause",
        (
            "LONGEST=MAX_STEPS_PER_SIDE MOST_ASIDE=MAX_CONTEXT_STEPS MOST_EVENTS=MAX_EVENTS "
            "MOST_FINDINGS=MAX_FINDINGS with_events=add_finding_events with_story=add_root_cause"
        ),
    ),
    "zabcheck.traces.stuck": (
        "zabcheck.traces.step_matching.rejection",
        (
            "Blocked=BlockedStep NEAREST=MAX_CANDIDATES Objection=CandidateMismatch Rejection=TraceRejection "
            "explain=explain_rejection"
        ),
    ),
    "zabcheck.traces.succession": (
        "zabcheck.traces.membership.config_history",
        "Joint=JointQuorum Succession=ConfigHistory joint=build_joint_quorum",
    ),
    "zabcheck.traces.tcp": (
        "zabcheck.traces.readers.pcap.reassembly",
        (
            "Connection=TcpConnection Data=StreamData End=StreamEnd Flow=TcpFlow HALF=HALF_SEQUENCE_SPACE "
            "Lost=StreamLost MOST_CONNECTIONS=MAX_CONNECTIONS MOST_PIECES=MAX_BUFFERED_SEGMENTS "
            "MOST_WAITING=MAX_BUFFERED_BYTES PATIENCE=MAX_REORDER_SEGMENTS Streams=TcpReassembler "
            "WHOLE=SEQUENCE_SPACE"
        ),
    ),
    "zabcheck.traces.timeline": (
        "zabcheck.traces.diagnosis.timeline",
        (
            "Entry=TimelineEntry LATE=MAX_WRITE_DELAY_SECONDS STEP=CLOCK_RESET_SECONDS "
            "told_once=drop_duplicate_log_events"
        ),
    ),
    "zabcheck.traces.track": ("zabcheck.traces.track", "log_of=parse_log_track log_track=format_log_track"),
    "zabcheck.traces.twins": (
        "zabcheck.traces.ingest.duplicate_ids",
        "Span=LogTimeSpan sentence=describe_duplicate_id span=measure_time_span twins=find_duplicate_ids",
    ),
    "zabcheck.traces.validate": (
        "zabcheck.traces.validate",
        (
            "CHECKED=LIMIT_CHECK_INTERVAL SHOWN=MAX_LISTED_CONFIGS STATES=DEFAULT_MAX_STATES heed=check_limits "
            "judge=validate_recording judge_part=validate_partial remarked=add_ingest_remarks"
        ),
    ),
    "zabcheck.traces.validator": (
        "zabcheck.traces.rule_engine",
        "LANDMARKS=CONTEXT_EVENTS NOTED=INPUT_PROBLEM_EVENTS combined=merge_outcomes",
    ),
    "zabcheck.traces.wire": (
        "zabcheck.traces.readers.pcap.parser",
        (
            "MOST_UNKNOWN=MAX_UNIDENTIFIED_BYTES Protocol=PeerProtocol WITHOUT_ZXID=PACKETS_WITHOUT_ZXID "
            "read=read_capture"
        ),
    ),
    "zabcheck.turning_point": ("zabcheck.root_cause", "explained=add_root_causes turning=locate_root_cause"),
    "zabcheck.words": (
        "zabcheck.option_parsing",
        (
            "REPORTING=REPORTING_OPTIONS SEARCH=SEARCH_OPTIONS limits_in=parse_limits "
            "options_in=parse_search_options require_words=require_known_options several=as_tuple"
        ),
    ),
}
