/* The state graph on which liveness is decided: all reachable states, and the steps between them except faults.
 *
 * graph.c builds it on one thread after the safety search, reusing that search's tables and state count. scc.c
 * answers queries on it. bindings/graph_module.c is the Python type.
 */
#ifndef ZABCHECK_GRAPH_H
#define ZABCHECK_GRAPH_H

#include "core.h"

/* How a transition instance takes part in liveness checking. */
enum { ROLE_FAULT, ROLE_UNFAIR, ROLE_FAIR, ROLE_STRONGLY_FAIR };

/* Flags of a state. All but MARK_BOUND are reset for each query. */
enum {
    MARK_GOAL = 1,    /* the goal predicate holds */
    MARK_WHEN = 2,    /* the condition holds, or the query has none */
    MARK_FAIR = 4,    /* a fair run can stay in this state's component forever */
    MARK_REACHES = 8, /* such a component is reachable without passing a goal; for a recovery, a goal is reachable */
    MARK_ROOT = 16,   /* Pearce's root flag: no edge to an earlier open state has been found */
    MARK_PRUNED = 32, /* no strongly fair run that avoids the goals visits this state infinitely often */
    MARK_BOUND = 64,  /* require_bound disables a step in this state */
};

/* A successor that is buffered until all successors of its parent are known. */
typedef struct {
    Hash hash;
    u32 instance;
    u32 rows[];
} Successor;

typedef struct {
    u32 state;
    u32 edge; /* the next edge to follow */
} DfsFrame;

typedef struct {
    Core *core;
    u64 allocated; /* the graph's share of Core.allocated, in bytes */

    u8 *roles; /* by transition instance */
    /* Masks of transition instances. `fair` includes the strongly fair ones and owns the memory of all six. */
    u64 *fair, *strongly_fair;
    u64 *taken;                            /* on an edge inside the component being classified */
    u64 *enabled_in_some, *enabled_in_all; /* in the states of that component */
    u64 *enabled;                          /* in one state */

    u32 state_capacity, state_count, expanded_count;
    bool wide_rows; /* row ids take 32 bits rather than 16 */
    u32 stride;     /* bytes per state */
    u8 *rows;
    u32 *scratch_rows; /* one unpacked state */
    u64 *index;        /* open addressing: hash tag << 32 | (state + 1); freed once the graph is complete */
    u64 index_capacity;
    Buffer successors;

    /* Edges in compressed sparse row form: state s has those from first_edge[s] up to first_edge[s + 1]. */
    u32 *first_edge;
    u32 *edge_target;
    u32 *edge_instance;
    u32 edge_count, edge_capacity;

    /* The current query. */
    bool is_recovery;
    u8 excluded_marks; /* this pass ignores states with one of these marks */
    u8 target_marks;   /* this pass computes what reaches these marks; 0 in the pass that checks fairness */
    bool has_pruned;
    bool needs_rescan;   /* the remainder of a pruned component has yet to be visited */
    u32 predicates[2];   /* goal and condition; NO_ID for none */
    u32 predicates_done; /* predicates evaluated in all states */
    u32 labelled_count;  /* states in which the next predicate has been evaluated */
    u8 *marks;
    /* By state: 0 if unvisited, its lowlink while its component is open, then the component's number. Components
     * are numbered downwards from state_count, so their numbers never fall below an open lowlink. */
    u32 *rindex;
    u32 *saved_rindex; /* holds the fairness pass's component numbers during the final reachability pass */
    DfsFrame *frames;
    u32 frame_count;
    u32 *stack; /* finished states whose component is still open */
    u32 stack_count;
    u32 next_index, next_component, next_root;

    u32 missed_tree; /* valid after STOP_MISSES */
    u32 missed_state;
} Graph;

/* graph.c */
bool graph_open(Graph *graph, Core *core, const u32 *roles, u32 states);
void graph_close(Graph *graph);
int graph_build(Graph *graph, const u32 *initial_rows, u32 initial_count, double seconds);
void graph_read_state(const Graph *graph, u32 state, u32 *rows);
void *graph_realloc(Graph *graph, void *old, size_t old_bytes, size_t new_bytes);
bool graph_fits(const Graph *graph, size_t bytes);

/* scc.c */
void graph_set_query(Graph *graph, bool is_recovery, u32 goal, u32 when, bool exempt_bounds);
void graph_mark_bounds(Graph *graph, const u32 *trie, size_t words);
int graph_decide(Graph *graph, double seconds);
u32 graph_find_violation(Graph *graph, u32 from, u32 to);

#endif
