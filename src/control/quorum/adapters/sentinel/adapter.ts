// SPDX-License-Identifier: Apache-2.0
/**
 * Redis and Valkey with a Sentinel in each pod. It makes four changes: a fence, its removal, a disconnection, and Valkey's
 * coordinated failover. A plain failover, REPLICAOF and SENTINEL RESET can lose data, so they appear only in advice.
 */
import type { ChangeOutcome, GroupAccess } from '../../../../base/domain/evidence/quorum.ts';
import type { Process } from '../../../../kubernetes/objects/stores/sentinel-layout.ts';
import { newlyAtStake } from '../../../../theory/replication/at-stake.ts';
import type { ReplicationProbe } from '../../../../theory/replication/probe.ts';
import { primaryOf } from '../../../../theory/replication/progress.ts';
import type { ReplicatedGroup, ReplicationAdapter } from '../replication.ts';
import { adviceFor } from './advice.ts';
import {
  type Answers,
  type Call,
  errorCode,
  readAnswers,
  readSentinel,
  readServer,
  talkTo,
} from './answers.ts';
import type { Conversation } from './connection.ts';
import { coordinatorOf } from './coordinator.ts';
import { type DataHistory, withPrimary } from './data-loss.ts';
import { DisconnectPermissions, KILL_CLIENTS, missedHellos } from './disconnect.ts';
import { commandFor, isFence, withFence, withoutFence } from './fence-setting.ts';
import { interpret } from './interpret.ts';
import { membersOf } from './members.ts';
import { helloObstacleOf } from './sidecars.ts';

/** For the probe before a change, so that a silent pod leaves time for the change itself. */
const RECHECK_MS = 1_500;
const OK = { kind: 'ok' } as const;
const NO_CONFIG =
  'CONFIG is renamed or forbidden: allow `config|get`, `config|set` and `config|rewrite`';
/** Where these keep the file from being rewritten, the Sentinels could not put the fence into it either. */
const NO_FILE = /without a config file|Read-only file system|Permission denied|resource busy/;

interface CheckedCall extends Call {
  /** The probe on which the change was decided. */
  readonly decided: ReplicationProbe | undefined;
  probe(signal: AbortSignal): Promise<ReplicationProbe>;
  /** Those of the newest probe. */
  answers(): Answers;
}

const refused = (reason: string): ChangeOutcome => ({ kind: 'refused', reason });

/** What is sent through `write` changes the process: a failure after that leaves the outcome unknown. */
const change = async (
  call: Call,
  member: string,
  process: Process,
  talk: (conversation: Conversation, write: Conversation['send']) => Promise<ChangeOutcome>,
): Promise<ChangeOutcome> => {
  let isSent = false;
  const pod = call.group.pods.find(({ name }) => name === member);
  const outcome = await talkTo(call, pod, process, (conversation) =>
    talk(conversation, (...commands) => {
      isSent = true;
      return conversation.send(...commands);
    }),
  );
  if (outcome.kind === 'ok') return outcome.value;
  return { kind: isSent ? 'unknown' : 'refused', reason: `${member}: ${outcome.reason}` };
};

const outcomeOf = (command: string, answer: unknown): ChangeOutcome => {
  const code = errorCode(answer);
  if (code === 'NOPERM')
    return refused(`the user may not run ${command}: add it to the user's ACL`);
  if (code === 'NOGOODSLAVE') return refused('the Sentinel knows no replica that it may promote');
  if (code !== '') return refused(`${command} was rejected`);
  return answer === 'OK' ? OK : { kind: 'unknown', reason: `${command} was not confirmed` };
};

/** Probes again; a string says why nothing may be changed now. */
const recheck = async (call: CheckedCall, member: string): Promise<ReplicationProbe | string> => {
  const due = AbortSignal.any([call.signal, AbortSignal.timeout(RECHECK_MS)]);
  const probe = await call.probe(due);
  const failed = probe.members.find(({ answer }) => answer === 'failed');
  return (
    probe.doubt ??
    probe.inProgress ??
    (failed && `${failed.name}: ${failed.note}`) ??
    newlyAtStake(call.decided, probe, member) ??
    probe
  );
};

const fence = async (call: CheckedCall, member: string): Promise<ChangeOutcome> => {
  const probe = await recheck(call, member);
  if (typeof probe === 'string') return refused(probe);
  const seen = probe.members.find(({ name }) => name === member);
  if (!seen?.isReplaced) return refused(`${member} is not a primary that has been replaced`);
  return await change(call, member, 'server', async (conversation, write) => {
    const { runId, role, writeLimit } = await readServer(conversation, call.group, call.access);
    if (runId !== seen.runId || role !== 'primary') return refused(`${member} has just changed`);
    if (writeLimit === undefined) return refused(NO_CONFIG);
    const fenced = withFence(writeLimit);
    if (fenced === null) return refused('`min-replicas-to-write` is too large to be restored');
    const [answer] = await write(commandFor(writeLimit, fenced));
    return outcomeOf('CONFIG SET', answer);
  });
};

const disconnect = async (call: CheckedCall, member: string): Promise<ChangeOutcome> => {
  const probe = await recheck(call, member);
  if (typeof probe === 'string') return refused(probe);
  const seen = probe.members.find(({ name }) => name === member);
  if (!seen?.isReplaced) return refused(`${member} is not a primary that has been replaced`);
  // After the hello, a Sentinel may demote the member. While its data is at stake, that must remain a user's choice.
  const maySendHello = !seen.atStake && helloObstacleOf(call.group) === undefined;
  const hellos = maySendHello ? missedHellos(membersOf(call.answers(), call.group)) : [];
  // Clients that ask another Sentinel, or a proxy, move even if this fails.
  const told = await Promise.all(
    hellos.map(({ pod, hello }) =>
      change(call, pod, 'sentinel', async (conversation, write) => {
        await readSentinel(conversation, call.group, call.access);
        const [answer] = await write(hello);
        return outcomeOf('PUBLISH', answer === 1 ? 'OK' : answer);
      }),
    ),
  );
  const killed = await change(call, member, 'server', async (conversation, write) => {
    const { runId, role } = await readServer(conversation, call.group, call.access);
    if (runId !== seen.runId || role !== 'primary') return refused(`${member} has just changed`);
    const [count] = await write(...KILL_CLIENTS);
    return outcomeOf('CLIENT KILL', typeof count === 'number' ? 'OK' : count);
  });
  return killed.kind === 'refused' && told.some(({ kind }) => kind !== 'refused')
    ? { ...killed, kind: 'unknown' }
    : killed;
};

/** A Sentinel that demotes a server has it rewrite its file, with the fence. No command shows whether that happened. */
const unfence = (call: Call, member: string): Promise<ChangeOutcome> =>
  change(call, member, 'server', async (conversation, write) => {
    const { writeLimit, needsReplicas, hasFile } = await readServer(
      conversation,
      call.group,
      call.access,
    );
    if (writeLimit === undefined) return needsReplicas ? refused(NO_CONFIG) : OK;
    const rewrite = ['CONFIG', 'REWRITE'] as const;
    // An earlier call may have ended between its two commands.
    const [set, saved] = isFence(writeLimit)
      ? await write(commandFor(writeLimit, withoutFence(writeLimit)), rewrite)
      : ['OK', ...(await write(rewrite))];
    if (set !== 'OK') return outcomeOf('CONFIG SET', set);
    if (saved === 'OK' || !hasFile || (saved instanceof Error && NO_FILE.test(saved.message)))
      return OK;
    const remedy =
      errorCode(saved) === 'NOPERM'
        ? "add `config|rewrite` to the user's ACL"
        : "see the server's log";
    return {
      kind: 'unknown',
      reason: `it is no longer in force, but may remain in the configuration file of ${member} and return at a restart, because CONFIG REWRITE was rejected: ${remedy}`,
    };
  });

type Move = Parameters<ReplicationAdapter['moveLeader']>[1];

const whyNoMove = ({ authority, handover, members }: ReplicationProbe, move: Move) => {
  const { from, to, term } = move;
  if (handover.safety !== 'lossless')
    return 'a coordinated failover needs an answer from Valkey 9 or later for every server and Sentinel';
  if (authority.kind !== 'named' || authority.name !== from || authority.term !== term)
    return `the Sentinels no longer name ${from} in epoch ${term}`;
  if (members.some(({ name, role }) => (role === 'primary') !== (name === from)))
    return `${from} is not the only primary`;
  // The Sentinel may choose any replica.
  const fenced = members.find(({ isFenced }) => isFenced);
  if (fenced !== undefined) return `${fenced.name} is still fenced`;
  const successor = members.find(({ name }) => name === to);
  return successor?.isConnected && successor.mayLead ? undefined : `${to} cannot take over`;
};

const moveLeader = async (call: CheckedCall, move: Move): Promise<ChangeOutcome> => {
  const probe = await recheck(call, move.from);
  if (typeof probe === 'string') return refused(probe);
  const obstacle = whyNoMove(probe, move) ?? probe.cannotFailOver;
  if (obstacle !== undefined) return refused(obstacle);
  const asked = coordinatorOf(membersOf(call.answers(), call.group), probe, move.from);
  return await change(call, asked, 'sentinel', async (conversation, write) => {
    const { view, isTilted } = await readSentinel(conversation, call.group, call.access);
    if (isTilted) return refused(`the Sentinel of ${asked} is in TILT mode`);
    if (view === undefined || BigInt(view.epoch) !== move.term)
      return refused(`the Sentinel of ${asked} is not in epoch ${move.term}`);
    const [answer] = await write(['SENTINEL', 'FAILOVER', view.name, 'COORDINATED']);
    return outcomeOf('SENTINEL FAILOVER', answer);
  });
};

export const createSentinelAdapter = (access: GroupAccess): ReplicationAdapter => {
  const closed = new AbortController();
  /** Advice needs names and addresses that a probe does not have. */
  let newest: Answers = [];
  let decided: ReplicationProbe | undefined;
  let data: DataHistory = {};
  const permissions = new DisconnectPermissions();
  const callOf = (group: ReplicatedGroup, signal: AbortSignal): CheckedCall => ({
    group,
    access,
    decided,
    signal: AbortSignal.any([signal, closed.signal]),
    answers: () => newest,
    probe: async (due) => {
      newest = await readAnswers(group, access, due, newest);
      return interpret(newest, group);
    },
  });
  return {
    observe: async (group, signal) => {
      const call = callOf(group, signal);
      decided = await call.probe(call.signal);
      const primary = decided.doubt === undefined ? primaryOf(decided) : undefined;
      const own = newest.find(({ name }) => name === primary?.name);
      if (own?.server.kind === 'ok')
        data = withPrimary(data, own.name, own.server.value, group.nowMs);
      const probe = { ...decided, dataLoss: data.loss?.message };
      return { ...probe, risks: [...probe.risks, ...(await permissions.risks(call))] };
    },
    moveLeader: (group, move, signal) => {
      // Permissions can have changed since they were checked.
      newest = newest.map((each) => ({ ...each, commands: undefined }));
      return moveLeader(callOf(group, signal), move);
    },
    fence: (group, member, signal) => fence(callOf(group, signal), member),
    disconnect: (group, member, signal) => disconnect(callOf(group, signal), member),
    unfence: (group, member, signal) => unfence(callOf(group, signal), member),
    advise: (group, diagnosis) => adviceFor(newest, group, diagnosis),
    close: () => closed.abort(),
  };
};
