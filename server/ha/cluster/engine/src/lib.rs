//! The crate `raft` behind the C interface of `engine.cc`, which has the same structs.
//!
//! The engine has no thread, clock, disk or socket. Its log is the caller's, and of an entry it sees
//! only the term, the index, the size and whether it changes the members.
//!
//! # Safety
//!
//! For all functions: a node comes from `lr_new`, is not freed yet, and is used by one thread at a
//! time. Pointers are valid for the call, and those in `Log` for as long as the node lives.
#![allow(clippy::missing_safety_doc)]

use std::collections::BTreeMap;
use std::ffi::c_void;
use std::panic::{catch_unwind, AssertUnwindSafe};

use raft::eraftpb::{
    self, ConfChange, ConfChangeType, ConfState, EntryType, HardState, MessageType,
};
use raft::{Config, GetEntriesContext, RaftState, RawNode, StateRole, Storage, StorageError};

#[repr(C)]
#[derive(Clone, Copy)]
pub struct Entry {
    term: u64,
    index: u64,
    size: u64,
    changes_members: bool,
}

#[repr(C)]
pub struct Message {
    kind: u64,
    from: u64,
    to: u64,
    term: u64,
    log_term: u64,
    index: u64,
    commit: u64,
    commit_term: u64,
    reject_hint: u64,
    reject: bool,
    by_transfer: bool,
}

#[repr(C)]
#[derive(Clone, Copy)]
pub struct Log {
    context: *mut c_void,
    base: extern "C" fn(*mut c_void) -> u64,
    last: extern "C" fn(*mut c_void) -> u64,
    /// Reads an entry from `base` to `last`. For `base`, only the term is valid.
    entry: extern "C" fn(*mut c_void, u64, &mut Entry),
}

#[repr(C)]
pub struct Member {
    id: u64,
    votes: bool,
}

#[repr(C)]
pub struct Start {
    id: u64,
    term: u64,
    vote: u64,
    commit: u64,
    applied: u64,
    election_ticks: u64,
    message_bytes: u64,
    seed: u64,
}

#[repr(C)]
pub struct State {
    term: u64,
    vote: u64,
    leader: u64,
    commit: u64,
    is_candidate: bool,
    changes_members: bool,
    transfers: bool,
}

/// Receives the engine's output. `number` stays 0 if there is none.
#[repr(C)]
pub struct Sink {
    context: *mut c_void,
    entry: extern "C" fn(*mut c_void, &Entry),
    /// Receives a message, the number of its entries after `index`, and whether it may be sent only
    /// after the log is synced.
    message: extern "C" fn(*mut c_void, &Message, u64, bool),
    number: u64,
    apply_up_to: u64,
}

const TRANSFER: &[u8] = b"CampaignTransfer";

impl From<Entry> for eraftpb::Entry {
    fn from(entry: Entry) -> Self {
        let mut full = Self {
            term: entry.term,
            index: entry.index,
            context: entry.size.to_le_bytes().to_vec(),
            ..Self::default()
        };
        if entry.changes_members {
            full.set_entry_type(EntryType::EntryConfChange);
        }
        full
    }
}

impl From<&eraftpb::Entry> for Entry {
    fn from(full: &eraftpb::Entry) -> Self {
        Self {
            term: full.term,
            index: full.index,
            size: full.context[..].try_into().map_or(0, u64::from_le_bytes),
            changes_members: full.get_entry_type() != EntryType::EntryNormal,
        }
    }
}

impl From<&eraftpb::Message> for Message {
    fn from(full: &eraftpb::Message) -> Self {
        Self {
            kind: full.msg_type as u64,
            from: full.from,
            to: full.to,
            term: full.term,
            log_term: full.log_term,
            index: full.index,
            commit: full.commit,
            commit_term: full.commit_term,
            reject_hint: full.reject_hint,
            reject: full.reject,
            by_transfer: full.context == TRANSFER,
        }
    }
}

struct CallersLog {
    log: Log,
    initial: RaftState,
}

impl CallersLog {
    fn base(&self) -> u64 {
        (self.log.base)(self.log.context)
    }

    fn entry(&self, index: u64) -> raft::Result<Entry> {
        if index < self.base() {
            return Err(StorageError::Compacted.into());
        }
        if index > self.last_index()? {
            return Err(StorageError::Unavailable.into());
        }
        let mut entry = Entry { term: 0, index, size: 0, changes_members: false };
        (self.log.entry)(self.log.context, index, &mut entry);
        Ok(entry)
    }
}

impl Storage for CallersLog {
    fn initial_state(&self) -> raft::Result<RaftState> {
        Ok(self.initial.clone())
    }

    /// `max_size` applies to the payloads. The engine cannot count those, because it has none.
    fn entries(
        &self,
        low: u64,
        high: u64,
        max_size: impl Into<Option<u64>>,
        _: GetEntriesContext,
    ) -> raft::Result<Vec<eraftpb::Entry>> {
        const BYTES_OF_A_HEAD: u64 = 64;
        if low <= self.base() {
            return Err(StorageError::Compacted.into());
        }
        let limit = max_size.into().unwrap_or(u64::MAX);
        let (mut entries, mut bytes) = (Vec::new(), 0);
        for index in low..high {
            let entry = self.entry(index)?;
            bytes += entry.size + BYTES_OF_A_HEAD;
            if bytes > limit && !entries.is_empty() {
                break;
            }
            entries.push(entry.into());
        }
        Ok(entries)
    }

    fn term(&self, index: u64) -> raft::Result<u64> {
        Ok(self.entry(index)?.term)
    }

    fn first_index(&self) -> raft::Result<u64> {
        Ok(self.base() + 1)
    }

    fn last_index(&self) -> raft::Result<u64> {
        Ok((self.log.last)(self.log.context))
    }

    /// The engine sends no snapshots. A lagging node fetches one itself, and starts a new engine.
    fn snapshot(&self, _: u64, _: u64) -> raft::Result<eraftpb::Snapshot> {
        Err(StorageError::SnapshotTemporarilyUnavailable.into())
    }
}

pub struct Node {
    raw: RawNode<CallersLog>,
    election_ticks: u64,
    seed: u64,
    /// By follower: heartbeat answers in a row that found its window of entries full.
    answers_while_full: BTreeMap<u64, u64>,
}

impl Node {
    /// The crate takes a heartbeat answer as a sign that entries were lost, and sends one message
    /// beyond the window. Heartbeats overtake entries, so that would flood a slow network. Most
    /// such answers therefore only count as a sign of life. Returns true for those answers.
    fn absorb_heartbeat_answer(&mut self, message: &Message) -> bool {
        const ANSWERS_PER_MESSAGE: u64 = 6;
        let raft = &mut self.raw.raft;
        if raft.state != StateRole::Leader || message.term != raft.term {
            return false;
        }
        let Some(progress) = raft.mut_prs().get_mut(message.from) else {
            return false;
        };
        let count = self.answers_while_full.entry(message.from).or_default();
        *count = if progress.ins.full() { (*count + 1) % ANSWERS_PER_MESSAGE } else { 0 };
        progress.recent_active = true;
        *count != 0
    }
}

/// Returns the index up to which a heartbeat may commit this node's log.
///
/// The crate compares no entries for a heartbeat, and relies on what this node once acknowledged.
/// But a damaged log may be shorter now, and a restored one may again hold entries that a leader
/// has replaced. Only a log that ends in the leader's term is certain to match the leader's. Any
/// other log still needs an append, which compares entries and also carries the commit index.
fn commit_of_heartbeat(log: &raft::RaftLog<CallersLog>, heartbeat: &Message) -> u64 {
    if log.last_term() == heartbeat.term {
        heartbeat.commit.min(log.last_index())
    } else {
        log.committed
    }
}

/// Returns false if the engine has panicked or failed. It must not be used after that.
fn guarded(
    node: &mut Node,
    call: impl FnOnce(&mut RawNode<CallersLog>) -> raft::Result<()>,
) -> bool {
    matches!(catch_unwind(AssertUnwindSafe(|| call(&mut node.raw))), Ok(Ok(())))
}

unsafe fn slice<'a, T>(first: *const T, count: usize) -> &'a [T] {
    if count == 0 {
        &[]
    } else {
        std::slice::from_raw_parts(first, count)
    }
}

/// Returns null if the stored state is invalid.
#[no_mangle]
pub unsafe extern "C" fn lr_new(
    start: &Start,
    log: &Log,
    members: *const Member,
    count: usize,
) -> Option<Box<Node>> {
    let ids =
        |votes| slice(members, count).iter().filter(move |it| it.votes == votes).map(|it| it.id);
    let initial = RaftState::new(
        HardState { term: start.term, vote: start.vote, commit: start.commit },
        ConfState::from((ids(true), ids(false))),
    );
    let config = Config {
        id: start.id,
        election_tick: start.election_ticks as usize,
        heartbeat_tick: (start.election_ticks as usize / 6).max(1),
        applied: start.applied,
        max_size_per_msg: start.message_bytes,
        max_inflight_msgs: 16,
        check_quorum: true,
        pre_vote: true,
        // Followers learn of a commit with the next entry or heartbeat, and nobody waits for that.
        skip_bcast_commit: true,
        ..Config::default()
    };
    let logger = slog::Logger::root(slog::Discard, slog::o!());
    let make = || RawNode::new(&config, CallersLog { log: *log, initial }, &logger);
    let raw = catch_unwind(AssertUnwindSafe(make)).ok()?.ok()?;
    Some(Box::new(Node {
        raw,
        election_ticks: start.election_ticks,
        seed: start.seed,
        answers_while_full: BTreeMap::new(),
    }))
}

#[no_mangle]
pub extern "C" fn lr_free(_: Option<Box<Node>>) {}

/// The timeout of a term comes from the seed, so that a simulation can be repeated.
#[no_mangle]
pub extern "C" fn lr_tick(node: &mut Node) -> bool {
    let mut mixed = node.seed ^ node.raw.raft.term.wrapping_mul(0x9E37_79B9_7F4A_7C15);
    mixed = (mixed ^ (mixed >> 32)).wrapping_mul(0xBF58_476D_1CE4_E5B9) >> 32;
    let timeout = node.election_ticks + mixed % node.election_ticks;
    guarded(node, |raw| {
        raw.raft.set_randomized_election_timeout(timeout as usize);
        raw.tick();
        Ok(())
    })
}

#[no_mangle]
pub unsafe extern "C" fn lr_step(
    node: &mut Node,
    message: &Message,
    entries: *const Entry,
    count: usize,
) -> bool {
    use MessageType::*;
    let between_nodes = [
        MsgAppend,
        MsgAppendResponse,
        MsgRequestVote,
        MsgRequestVoteResponse,
        MsgHeartbeat,
        MsgHeartbeatResponse,
        MsgTimeoutNow,
        MsgRequestPreVote,
        MsgRequestPreVoteResponse,
    ];
    let Some(kind) = between_nodes.into_iter().find(|kind| *kind as u64 == message.kind) else {
        return true;
    };
    if kind == MsgHeartbeatResponse && node.absorb_heartbeat_answer(message) {
        return true;
    }
    let mut full = eraftpb::Message {
        msg_type: kind as i32,
        from: message.from,
        to: message.to,
        term: message.term,
        log_term: message.log_term,
        index: message.index,
        commit: message.commit,
        commit_term: message.commit_term,
        reject_hint: message.reject_hint,
        reject: message.reject,
        context: if message.by_transfer { TRANSFER.to_vec() } else { Vec::new() },
        entries: slice(entries, count).iter().map(|&entry| entry.into()).collect(),
        ..eraftpb::Message::default()
    };
    guarded(node, |raw| {
        if kind == MsgHeartbeat {
            full.commit = commit_of_heartbeat(&raw.raft.raft_log, message);
        }
        // The only error is a response from a former member, which can be ignored.
        raw.step(full).or(Ok(()))
    })
}

#[no_mangle]
pub extern "C" fn lr_propose(node: &mut Node, size: u64, changes_members: bool) -> bool {
    let context = size.to_le_bytes().to_vec();
    guarded(node, |raw| match changes_members {
        true => raw.propose_conf_change(context, ConfChange::default()),
        false => raw.propose(context, Vec::new()),
    })
}

/// The caller puts the entries into its log before any other call.
#[no_mangle]
pub extern "C" fn lr_ready(node: &mut Node, sink: &mut Sink) -> bool {
    guarded(node, |raw| {
        if !raw.has_ready() {
            return Ok(());
        }
        let ready = raw.ready();
        sink.number = ready.number();
        sink.apply_up_to = ready.committed_entries().last().map_or(0, |entry| entry.index);
        for entry in ready.entries() {
            (sink.entry)(sink.context, &entry.into());
        }
        for (messages, waits) in [(ready.messages(), false), (ready.persisted_messages(), true)] {
            for message in messages {
                (sink.message)(sink.context, &message.into(), message.entries.len() as u64, waits);
            }
        }
        raw.advance_append_async(ready);
        Ok(())
    })
}

#[no_mangle]
pub extern "C" fn lr_persisted(node: &mut Node, number: u64) -> bool {
    guarded(node, |raw| {
        raw.on_persist_ready(number);
        Ok(())
    })
}

#[no_mangle]
pub extern "C" fn lr_applied(node: &mut Node, index: u64) -> bool {
    guarded(node, |raw| {
        raw.advance_apply_to(index);
        Ok(())
    })
}

#[no_mangle]
pub extern "C" fn lr_change(node: &mut Node, member: &Member, removes: bool) -> bool {
    let mut change = ConfChange { node_id: member.id, ..ConfChange::default() };
    change.set_change_type(match (removes, member.votes) {
        (true, _) => ConfChangeType::RemoveNode,
        (false, true) => ConfChangeType::AddNode,
        (false, false) => ConfChangeType::AddLearnerNode,
    });
    guarded(node, |raw| {
        raw.apply_conf_change(&change)?;
        // The crate lets a leader that was removed go on, and panics at its next commit.
        if removes && member.id == raw.raft.id && raw.raft.state != StateRole::Follower {
            let term = raw.raft.term;
            raw.raft.become_follower(term, raft::INVALID_ID);
        }
        Ok(())
    })
}

#[no_mangle]
pub extern "C" fn lr_transfer(node: &mut Node, to: u64) -> bool {
    guarded(node, |raw| {
        if raw.raft.state == StateRole::Leader {
            raw.transfer_leader(to);
        }
        Ok(())
    })
}

/// Resets the match index of that node, so that the leader probes its log again.
#[no_mangle]
pub extern "C" fn lr_probe(node: &mut Node, id: u64) -> bool {
    guarded(node, |raw| {
        let next = raw.raft.raft_log.last_index() + 1;
        if let Some(progress) = raw.raft.mut_prs().get_mut(id) {
            progress.matched = 0;
            progress.become_probe();
            progress.next_idx = next;
        }
        Ok(())
    })
}

/// If that node seems to need a snapshot, makes the leader try the first entry of its log.
#[no_mangle]
pub extern "C" fn lr_offer_log(node: &mut Node, id: u64) -> bool {
    guarded(node, |raw| {
        let first = raw.raft.raft_log.first_index();
        if let Some(progress) = raw.raft.mut_prs().get_mut(id).filter(|it| it.next_idx < first) {
            progress.become_probe();
            progress.next_idx = first;
        }
        Ok(())
    })
}

#[no_mangle]
pub extern "C" fn lr_matched(node: &Node, id: u64) -> u64 {
    node.raw.raft.prs().get(id).map_or(0, |progress| progress.matched)
}

#[no_mangle]
pub extern "C" fn lr_state(node: &Node, state: &mut State) {
    let raft = &node.raw.raft;
    *state = State {
        term: raft.term,
        vote: raft.vote,
        leader: raft.leader_id,
        commit: raft.raft_log.committed,
        is_candidate: matches!(raft.state, StateRole::Candidate | StateRole::PreCandidate),
        changes_members: raft.has_pending_conf(),
        transfers: raft.lead_transferee.is_some(),
    };
}
