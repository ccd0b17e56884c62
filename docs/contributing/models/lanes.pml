/*
 * An open plan that is decided together with the plan behind it, and carried out in lanes. open-plan.pml covers the opening
 * and the reads of a decision. This model begins when plan A is open. protocol.md has the protocol in words.
 *
 * Every d_step is one request to DynamoDB. An applier builds a part for each lane, and these arrive in any order. Any of them
 * may be throttled, or lose its answer.
 *
 * Each node has room for two tasks. Node 0 runs T, and node 1 runs W.
 *   plan A  stops T and W, and places U, the successor of T, on node 1
 *   plan B  places V on node 1, in the room of W, and X on node 0
 * Each task has one operation, which has the number of the task.
 *
 * Switches:
 *   VOLUME   X takes a volume of the pool that W holds
 *   RELATIVE a part changes an account by a difference, whatever its version
 *   FAULTS   how often an applier dies, a request is throttled, or an answer is lost
 *   E_END E_SERVICE E_FOREIGN E_READER  what else goes on
 *   M_...    mutations: each takes one rule of the protocol away
 */
#ifndef FAULTS
#define FAULTS 1
#endif
#define T 0
#define W 1
#define U 2
#define V 3
#define X 4
#define BIT(t) (1 << (t))
#define IN(set, t) (((set) >> (t)) & 1)
#define NODE(t) (t == T || t == X -> 0 : 1)
#define CAP 2
#define MUST(p, x) assert((x) || p == 0)

/* Lane 0 is the first stage: the stop of a move that fits no transaction. Lanes 1 and 2 are the second stage. */
#if defined(VOLUME) && !defined(M_VOLUMEAPART)
#define LENGTH(l) (l == 0 -> 1 : (l == 1 -> 4 : 0))
#define OP(l, at) (l == 0 -> T : W + at)
#elif defined(M_SHARENODE)
#define LENGTH(l) (l == 2 -> 3 : 1)
#define OP(l, at) (l == 0 -> T : (l == 1 -> W : U + at))
#else
#define LENGTH(l) (l == 1 -> 3 : 1)
#define OP(l, at) (l == 0 -> T : (l == 1 -> W + at : X))
#endif

/* phases of the open plan */
#define CLOSED 0
#define UNDEC 1
#define COMM 2
/* the item under the id of plan B */
#define NONE 0
#define HELD 1
#define OWN 2
#define FOREIGN 3

/* --- the tables --- */
byte idx = 1, phase = UNDEC;
bit removed;                      /* the pool's item lists the service of U as removed */
byte cursor[3];
short free[2] = 1; byte ver[2];
byte holds = BIT(T) | BIT(W);     /* tasks that hold room */
byte stored = BIT(T) | BIT(W);    /* tasks that have an item */
bit marked;                       /* U has the desired state `remove` */
byte resB;

/* --- variables that only the properties read --- */
byte written, faults = FAULTS;
bit swept;

#define USE(n) (n == 0 -> IN(holds, T) + IN(holds, X) : IN(holds, W) + IN(holds, U) + IN(holds, V))
inline always() {
  MUST(1, USE(0) <= CAP && USE(1) <= CAP);                               /* P1 no overcommit */
#ifdef VOLUME
  MUST(1, !(IN(holds, W) && IN(holds, X)));                              /* P1 ... of a volume either */
#endif
  MUST(2, free[0] == CAP - USE(0) && free[1] == CAP - USE(1));           /* P2 free is what is left */
  MUST(3, !written || phase != UNDEC);                                   /* P3 nothing is visible before the commit point */
  MUST(4, resB != OWN || written == 31);                                 /* P4 a plan with a result is written whole */
  MUST(17, !IN(written, U) || !IN(holds, T));                            /* P17 a successor comes after the stop */
  MUST(18, phase != CLOSED || !swept || !IN(stored, U) || marked)        /* P18 a removed service keeps no task */
}

/* The effect of operation t. `had` says if a stopped task was read as holding room, `was` is the room that was read. */
inline write(t, had, was) {
  MUST(11, !IN(written, t));                                             /* P11 effects once */
  written = written | BIT(t);
  if
  :: t < U -> holds = holds & ~BIT(t); free[NODE(t)] = was + had
  :: else -> holds = holds | BIT(t); stored = stored | BIT(t); free[NODE(t)] = was - 1
  fi;
  ver[NODE(t)]++
}

#define DONE(l) (at[l] == LENGTH(l))
#ifdef M_NOSTAGE
#define DUE(l) (!DONE(l))
#else
#define DUE(l) (!DONE(l) && (l == 0 || DONE(0)))
#endif
#ifdef M_ENDEARLY
#define FINISHED (DONE(0) && DONE(2))
#else
#define FINISHED (DONE(0) && DONE(1) && DONE(2))
#endif

inline forget() { knows = 0; r_free[0] = 0; r_free[1] = 0; r_ver[0] = 0; r_ver[1] = 0; r_holds = 0; r_u = 0 }
inline readPool() { r_idx = idx; r_phase = phase; r_removed = removed }

/* ---- PART: conditional on the cursor of its lane and on its items, but not on the pool's item ---- */
inline part(l, heard) {
  t = OP(l, at[l]); n = NODE(t);
  sent = sent & ~BIT(l);
  if
#ifndef M_NOCURSOR
  :: cursor[l] != at[l] -> if :: heard -> at[l] = cursor[l]; rival = 1 :: else fi
  :: cursor[l] == at[l] ->
#else
  :: true ->
#endif
    if
#if defined(M_NOACCVER) || defined(RELATIVE)
    :: (t < U -> IN(holds, t) == IN(r_holds, t) : !IN(stored, t)) ->
#else
    :: ver[n] == r_ver[n] && (t < U -> IN(holds, t) == IN(r_holds, t) : !IN(stored, t)) ->
#endif
#ifdef RELATIVE
      write(t, IN(r_holds, t), free[n]);
#else
      write(t, IN(r_holds, t), r_free[n]);
#endif
      cursor[l] = at[l] + 1;
      if :: t == U -> marked = r_removed :: else fi;
      if :: heard -> at[l]++; r_free[n] = free[n]; r_ver[n] = ver[n]; if :: t == U -> r_u = 1 :: else fi :: else fi
    :: else -> if :: heard -> r_free[n] = free[n]; r_ver[n] = ver[n]; if :: t < U -> r_holds = (r_holds & ~BIT(t)) | (holds & BIT(t)) :: else fi :: else fi
    fi
  fi;
  t = 0; n = 0; always()
}
#define LANE(l) \
  :: d_step { IN(sent, l) -> part(l, 1) } \
  :: d_step { IN(sent, l) && faults -> faults--; part(l, 0) } \
  :: d_step { IN(sent, l) && faults -> faults--; sent = sent & ~BIT(l) }

active [2] proctype applier() {
  byte r_idx, r_phase, at[3], sent, r_ver[2], r_holds, t, n;
  short r_free[2];
  bit r_removed, r_u, knows, rival;
end:
  do
  /* It dies, and another invocation takes its place. That one presumes that no lane has begun. */
  :: d_step { r_idx && r_phase != CLOSED && faults -> faults--; forget(); r_idx = 0; r_phase = 0; r_removed = 0; sent = 0; rival = 0; at[0] = 0; at[1] = 0; at[2] = 0 }
  :: d_step { !r_idx -> readPool() }
  :: d_step { r_phase != CLOSED && !knows ->
      knows = 1; r_free[0] = free[0]; r_free[1] = free[1]; r_ver[0] = ver[0]; r_ver[1] = ver[1]; r_holds = holds & 3; r_u = IN(stored, U) }
  /* ---- COMMIT POINT of both plans. It holds the id of B. If that is taken, A is decided alone, as in open-plan.pml. ---- */
  :: d_step { r_phase == UNDEC && knows ->
      if
      :: idx != r_idx || phase != UNDEC -> forget(); readPool()
#ifndef M_NOHOLD
      :: idx == r_idx && phase == UNDEC && resB != NONE -> r_phase = CLOSED
      :: else -> idx++; phase = COMM; resB = HELD; readPool()
#else
      :: else -> idx++; phase = COMM; readPool()
#endif
      fi;
      always() }
#ifdef M_NOCOMMIT
  :: d_step { r_phase == UNDEC && knows && !sent && DUE(0) -> sent = 1 }
#endif
  /* A round: one part for each lane of the first stage that is not done. */
  :: d_step { r_phase == COMM && knows && !sent && !rival && !FINISHED -> sent = DUE(0) + 2 * DUE(1) + 4 * DUE(2) }
  LANE(0)
  LANE(1)
  LANE(2)
  /* A cursor that somebody else has moved makes the applier forget all items. */
  :: d_step { !sent && rival -> rival = 0;
#ifndef M_NOFORGET
      forget()
#endif
    }
  /* ---- END, after the tasks of a service that was removed meanwhile are marked ---- */
  :: d_step { r_phase == COMM && knows && !sent && !rival && FINISHED ->
      if
#ifdef M_ENDINDEX
      :: phase != COMM -> forget(); readPool()
#else
      :: idx != r_idx || phase != COMM -> forget(); readPool()
#endif
      :: else ->
        if
#ifndef M_NOMARK
        :: r_removed && r_u -> marked = IN(stored, U); r_u = 0
#endif
        :: else ->
          MUST(7, resB != FOREIGN && resB != OWN);                       /* P7 a committed plan gets its own result, once */
          resB = OWN; phase = CLOSED; forget(); readPool()
        fi
      fi;
      always() }
  od
}

active proctype others() {
  byte claim;
end:
  do
  :: false
#ifdef E_END
  /* An agent reports the end of a task, and the reaper deletes it. */
  :: d_step { IN(holds, W) -> holds = holds & ~BIT(W); stored = stored & ~BIT(W); free[1]++; ver[1]++; always() }
  :: d_step { IN(holds, U) -> holds = holds & ~BIT(U); stored = stored & ~BIT(U); free[1]++; ver[1]++; always() }
  :: d_step { IN(holds, X) -> holds = holds & ~BIT(X); stored = stored & ~BIT(X); free[0]++; ver[0]++; always() }
#endif
#ifdef E_SERVICE
  /* The service of U is removed after the commit point, and then the sweeper passes its slot. */
  :: d_step { !removed && phase != UNDEC -> removed = 1; idx++ }
  :: d_step { removed && !swept -> swept = 1; marked = IN(stored, U); always() }
#endif
#ifdef E_FOREIGN
  /* A plan of another pool has the id of B. */
  :: d_step { resB == NONE -> resB = FOREIGN }
#endif
#ifdef M_OLDREADS
  /* An applier of an earlier release knows no cursors. It must be unable to read the decision. */
  :: d_step { phase == COMM && !IN(stored, U) && !IN(holds, T) && !IN(holds, W) -> write(U, 0, free[1]); always() }
#endif
#ifdef E_READER
  /* A reader of any release claims the index of the commit point once no plan is open. */
  :: d_step { phase == CLOSED && !claim -> claim = idx; MUST(21, written == 31) }   /* P21 */
#endif
  od
}

active proctype watch() {
end:
  timeout -> MUST(13, phase == CLOSED || (phase == UNDEC && resB == FOREIGN))       /* P13 no plan is open for ever */
}
