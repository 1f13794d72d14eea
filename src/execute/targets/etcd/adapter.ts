// SPDX-License-Identifier: Apache-2.0
// etcd takes no condition with a change of leader. So what is expected is read just before; in the moment between,
// etcd itself refuses when the member has ceased to lead or the other has ceased to vote.
import type {
  Answer,
  ChangeOutcome,
  CommitProof,
  Expected,
  GroupAccess,
  MemberAddress,
  MemberId,
  Membership,
  MemberView,
  QuorumAdapter,
} from '../../../domain/quorum.ts';
import { authenticate, LINEARIZABLE_READ, MEMBERS, STATUS, transferLeadership } from './calls.ts';
import { type Call, Gateway } from './gateway.ts';

/** Addresses change with every pod. Beyond so many, all members are logged in to again. */
const MAX_TOKENS = 64;

const STALE_TOKEN =
  /: (invalid auth token|user name is empty|revision (of auth store|in header) is old)$/;

/** What etcd says before it begins a transfer. After any other error it may have begun. */
const NOT_BEGUN = /: (not leader|bad leader transferee|permission denied)$/;

const hasStaleToken = (answer: Answer<unknown>): boolean =>
  answer.kind === 'failed' && STALE_TOKEN.test(answer.reason);

/** Says how the group differs from what a change was decided on. */
const differenceOf = (
  expected: Expected,
  view: MemberView,
  group: Membership,
): string | undefined => {
  const foreign = [view, group].find(({ clusterId }) => clusterId !== expected.clusterId);
  if (foreign !== undefined)
    return `cluster ${foreign.clusterId} answers, not ${expected.clusterId}`;
  if (view.id !== expected.leader) return `member ${view.id} answers, not ${expected.leader}`;
  if (view.leader !== view.id) return `member ${view.id} does not lead`;
  if (view.term !== expected.term) return `the term is ${view.term}, not ${expected.term}`;
  const voters = group.members.filter(({ isLearner }) => !isLearner).map(({ id }) => id);
  const areSame = JSON.stringify(voters.toSorted()) === JSON.stringify(expected.voters.toSorted());
  return areSame ? undefined : 'the voters have changed';
};

class EtcdAdapter implements QuorumAdapter {
  readonly #gateway: Gateway;
  readonly #login: GroupAccess['login'];
  /** One for each member: one that is cut off knows no token that the others have issued since. */
  readonly #tokens = new Map<string, string>();

  constructor({ tls, login }: GroupAccess) {
    this.#gateway = new Gateway(tls);
    this.#login = login;
  }

  view(at: MemberAddress, signal: AbortSignal): Promise<Answer<MemberView>> {
    return this.#ask(at, STATUS, signal);
  }

  async membership(
    at: MemberAddress,
    read: 'local' | 'agreed',
    signal: AbortSignal,
  ): Promise<Answer<Membership>> {
    if (read === 'agreed') {
      // After it the member has applied all that was committed. etcd 3.4 ignores the list's own flag for that.
      const proof = await this.proveCommit(at, signal);
      if (proof.kind !== 'ok') return proof;
    }
    return this.#ask(at, MEMBERS, signal);
  }

  proveCommit(at: MemberAddress, signal: AbortSignal): Promise<Answer<CommitProof>> {
    return this.#ask(at, LINEARIZABLE_READ, signal);
  }

  async moveLeader(
    at: MemberAddress,
    to: MemberId,
    expected: Expected,
    signal: AbortSignal,
  ): Promise<ChangeOutcome> {
    const refused = (reason: string): ChangeOutcome => ({ kind: 'refused', reason });
    if (to === expected.leader || !expected.voters.includes(to))
      return refused(`${to} is none of the other voters`);
    const group = await this.membership(at, 'agreed', signal);
    if (group.kind !== 'ok') return refused(`no majority confirms the members: ${group.reason}`);
    const view = await this.view(at, signal);
    if (view.kind !== 'ok') return refused(`the leader cannot be read: ${view.reason}`);
    const difference = differenceOf(expected, view.value, group.value);
    if (difference !== undefined) return refused(difference);

    const answer = await this.#send(at, transferLeadership(to), signal);
    if (answer.kind === 'ok') return { kind: 'ok' };
    const isUntouched =
      answer.kind === 'closed' || hasStaleToken(answer) || NOT_BEGUN.test(answer.reason);
    return { kind: isUntouched ? 'refused' : 'unknown', reason: answer.reason };
  }

  close(): void {
    this.#gateway.close();
  }

  /** Only for questions: it asks a second time when the token has expired. */
  async #ask<T>(at: MemberAddress, call: Call<T>, signal: AbortSignal): Promise<Answer<T>> {
    const answer = await this.#send(at, call, signal);
    return this.#login !== undefined && hasStaleToken(answer)
      ? this.#send(at, call, signal)
      : answer;
  }

  async #send<T>(at: MemberAddress, call: Call<T>, signal: AbortSignal): Promise<Answer<T>> {
    if (this.#login === undefined) return this.#gateway.post(at, call, signal);
    const key = `${at.serverName} ${at.host} ${at.port}`;
    let token = this.#tokens.get(key);
    if (token === undefined) {
      const { user, password } = this.#login;
      const issued = await this.#gateway.post(at, authenticate(user, password), signal);
      if (issued.kind !== 'ok') return issued;
      if (this.#tokens.size >= MAX_TOKENS) this.#tokens.clear();
      token = issued.value;
      this.#tokens.set(key, token);
    }
    const answer = await this.#gateway.post(at, { ...call, token }, signal);
    if (hasStaleToken(answer)) this.#tokens.delete(key);
    return answer;
  }
}

/**
 * Speaks to the members of one etcd cluster. Keep it as long as `access` holds: each login costs the member a
 * password hash. Where etcd has users, moving the leader takes the role `root`.
 */
export const createEtcdAdapter = (access: GroupAccess): QuorumAdapter => new EtcdAdapter(access);
