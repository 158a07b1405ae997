--------------------------- MODULE quorum_register ---------------------------
(* A multi-writer atomic register on majorities; equivalent to quorum_register.py. *)
EXTENDS Naturals, FiniteSets
CONSTANTS NReplicas, NClients, Operations
VARIABLES stored, client, started, completed, network
vars == <<stored, client, started, completed, network>>

Replicas == 1..NReplicas
Clients == 1..NClients
Majority == (NReplicas \div 2) + 1
Quorums == {Q \in SUBSET Replicas : Cardinality(Q) = Majority}
Initial == <<0, 0>>
Less(a, b) == a[1] < b[1] \/ (a[1] = b[1] /\ a[2] < b[2])
Higher(a, b) == IF Less(a, b) THEN b ELSE a
Idle == [phase |-> "idle", kind |-> "none", op |-> 0, tag |-> Initial, floor |-> Initial]
Of(type, op) == {m \in network : m.type = type /\ m.op = op}

Init == /\ stored = [r \in Replicas |-> Initial]
        /\ client = [c \in Clients |-> Idle]
        /\ started = 0
        /\ completed = Initial
        /\ network = {}

Begin(c) ==
  /\ client[c].phase = "idle"
  /\ started < Operations
  /\ started' = started + 1
  /\ \E kind \in {"read", "write"} :
       client' = [client EXCEPT ![c] =
         [phase |-> "query", kind |-> kind, op |-> started + 1, tag |-> Initial, floor |-> completed]]
  /\ network' = network \cup {[type |-> "query", op |-> started + 1]}
  /\ UNCHANGED <<stored, completed>>

AnswerQuery(r) ==
  \E m \in network :
    /\ m.type = "query"
    /\ \A x \in Of("reply", m.op) : x.replica # r
    /\ network' = network \cup {[type |-> "reply", op |-> m.op, replica |-> r, tag |-> stored[r]]}
    /\ UNCHANGED <<stored, client, started, completed>>

(* A reply can be the highest of a quorum if every member has sent a reply that is no higher. *)
PickTag(c) ==
  /\ client[c].phase = "query"
  /\ LET replies == Of("reply", client[c].op) IN
     \E Q \in Quorums, top \in replies :
       /\ top.replica \in Q
       /\ {r \in Q : \E m \in replies : m.replica = r /\ ~Less(top.tag, m.tag)} = Q
       /\ LET tag == IF client[c].kind = "read" THEN top.tag ELSE <<top.tag[1] + 1, c>> IN
          /\ client' = [client EXCEPT ![c].phase = "store", ![c].tag = tag]
          /\ network' = network \cup {[type |-> "store", op |-> client[c].op, tag |-> tag]}
  /\ UNCHANGED <<stored, started, completed>>

Store(r) ==
  \E m \in network :
    /\ m.type = "store"
    /\ stored' = [stored EXCEPT ![r] = Higher(@, m.tag)]
    /\ network' = network \cup {[type |-> "ack", op |-> m.op, replica |-> r]}
    /\ UNCHANGED <<client, started, completed>>

Finish(c) ==
  /\ client[c].phase = "store"
  /\ Cardinality(Of("ack", client[c].op)) >= Majority
  /\ completed' = Higher(completed, client[c].tag)
  /\ client' = [client EXCEPT ![c] = Idle]
  /\ UNCHANGED <<stored, started, network>>

Next == \/ \E c \in Clients : Begin(c) \/ PickTag(c) \/ Finish(c)
        \/ \E r \in Replicas : AnswerQuery(r) \/ Store(r)
Spec == Init /\ [][Next]_vars

RealTimeOrder ==
  \A c \in Clients : client[c].phase = "store" =>
    IF client[c].kind = "read" THEN ~Less(client[c].tag, client[c].floor) ELSE Less(client[c].floor, client[c].tag)
CompletedOnMajority == Cardinality({r \in Replicas : ~Less(stored[r], completed)}) >= Majority
AcksAreHonest ==
  \A m \in network : m.type = "store" => \A a \in Of("ack", m.op) : ~Less(stored[a.replica], m.tag)
=============================================================================
