// SPDX-License-Identifier: Apache-2.0
/**
 * Sends the case files that are due to the model, and creates a HealingProposal of each answer. That object is all that
 * the rest of the operator sees of a model. A call is recorded in its Incident first, so that no leader repeats it.
 */

import { PROPOSALS } from '../../../api/healing-proposal.ts';
import type { Incident } from '../../../api/incident.ts';
import type { ModelCall } from '../../../api/incident-model-calls.ts';
import { ASK_MODEL } from '../../../base/domain/cluster/marks.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import type { NamespaceQueue } from '../../../base/domain/runtime/namespace-queue.ts';
import { namespaceQueue, serveTasks } from '../../../base/domain/runtime/tasks.ts';
import { recordModelCalls } from '../../incidents/writer.ts';
import { buildCaseFile } from '../case-file/build.ts';
import type { CaseFile } from '../case-file/case-file.ts';
import { gatherCase } from '../case-file/gather.ts';
import { answerSchema, proposalFrom } from '../proposals/answer.ts';
import type { ModelFailure, ModelReply } from './client.ts';
import { dueCall, isWithinCap } from './due.ts';
import type { ModelCallerPorts, ModelEndpoint } from './ports.ts';
import { modelRequest } from './request.ts';

const DAY_MS = 86_400_000;
/** After a call could not be recorded. */
const RETRY_MS = 5_000;

type Outcome = ({ readonly result: 'Proposed' } | ModelFailure) & Pick<ModelReply, 'tokens'>;

const keyOf = ({ metadata }: Incident, { evidence }: ModelCall) => `${metadata.uid}/${evidence}`;

export class ModelCaller {
  readonly #ports: ModelCallerPorts;
  readonly #model: ModelEndpoint;
  readonly #queue: NamespaceQueue;
  /** The calls of the last 24 hours. They stay when their Incident is deleted. */
  readonly #calls = new Map<string, { readonly namespace: string; readonly atMs: UnixMs }>();

  constructor(ports: ModelCallerPorts, model: ModelEndpoint) {
    this.#ports = ports;
    this.#model = model;
    this.#queue = namespaceQueue(ports, 'a call to the model failed');
  }

  /** Starts what is due, without waiting. A namespace has one call at a time. */
  round(signal: AbortSignal): void {
    const { state, clock } = this.#ports;
    const nowMs = clock.wallMs();
    const incidents = state.incidents();
    for (const incident of incidents)
      for (const call of incident.status?.modelCalls ?? []) this.#count(incident, call);
    for (const [key, { atMs }] of this.#calls) if (nowMs - atMs >= DAY_MS) this.#calls.delete(key);
    const tasks = [...new Set(incidents.map(({ metadata }) => metadata.namespace))]
      .filter((namespace) => this.#maySend(namespace))
      .map((namespace) => ({ namespace, run: () => this.#serve(namespace, signal) }));
    void serveTasks(this.#queue, tasks, signal);
  }

  idle(): Promise<void> {
    return this.#queue.idle();
  }

  #maySend(namespace: string): boolean {
    const { state, leadership } = this.#ports;
    return (
      state.namespaceAnnotations(namespace)?.[ASK_MODEL] === 'true' &&
      leadership.mayWrite(namespace)
    );
  }

  #count(incident: Incident, call: ModelCall): void {
    const { namespace } = incident.metadata;
    this.#calls.set(keyOf(incident, call), { namespace, atMs: Date.parse(call.time) });
  }

  async #serve(namespace: string, signal: AbortSignal): Promise<void> {
    const { state, clock } = this.#ports;
    for (const incident of state.incidents(namespace)) {
      const call = dueCall(incident, state.actions(namespace), clock.wallMs());
      if (call === undefined) continue;
      const used = new Map<string, number>();
      for (const { namespace: each } of this.#calls.values())
        used.set(each, (used.get(each) ?? 0) + 1);
      if (isWithinCap(used, namespace, this.#model.dailyCalls))
        await this.#call(incident, call, signal);
      return;
    }
  }

  async #call(incident: Incident, call: ModelCall, signal: AbortSignal): Promise<void> {
    const { cluster, clock, log, observer } = this.#ports;
    const { metadata, status } = incident;
    const earlier = status?.modelCalls ?? [];
    // Before the first wait, so that two namespaces cannot both take the last call.
    this.#count(incident, call);
    if (!(await recordModelCalls(cluster, metadata, [...earlier, call]))) {
      this.#calls.delete(keyOf(incident, call));
      return clock.sleep(RETRY_MS, signal);
    }
    const outcome = await this.#investigate(incident, signal).catch(
      (error: unknown): Outcome => ({ result: 'Error', message: String(error) }),
    );
    if (signal.aborted) return;
    const { result, tokens } = outcome;
    observer?.modelCalled?.(result, tokens);
    if (outcome.result !== 'Proposed')
      log.warn('a call to the model led to no proposal', {
        incident: metadata.name,
        entity: metadata.namespace,
        reason: result,
        error: outcome.message,
      });
    const { resourceVersion: _, ...anyVersion } = metadata;
    await recordModelCalls(cluster, anyVersion, [...earlier, { ...call, result }]);
  }

  async #investigate({ metadata }: Incident, signal: AbortSignal): Promise<Outcome> {
    const [model, { namespace, name }] = [this.#model, metadata];
    const proposer = await model.proposer();
    const subject = { namespace, incident: name };
    const facts = await gatherCase(model.reader, subject, this.#ports.clock.wallMs());
    // Reading takes a while.
    if (facts === undefined || !this.#maySend(namespace))
      return { result: 'Error', message: 'the Incident, the opt-in or the Lease is gone' };
    const file = buildCaseFile(facts);
    const reply = await model.ask(modelRequest(file, model.name), signal);
    if ('result' in reply) return reply;
    return { ...reply, ...(await this.#propose(file, reply.answer, proposer)) };
  }

  async #propose(file: CaseFile, unchecked: unknown, proposer: string): Promise<Outcome> {
    const answer = answerSchema.safeParse(unchecked).data;
    if (!answer)
      return { result: 'InvalidAnswer', message: 'the answer does not follow the schema' };
    const made = proposalFrom(file, answer, { proposer, source: this.#model.name });
    if ('problem' in made) return { result: 'InvalidAnswer', message: made.problem };
    const reply = await this.#ports.cluster.send({
      ...PROPOSALS,
      verb: 'create',
      namespace: file.namespace,
      body: made.proposal,
    });
    if (reply.kind === 'ok') return { result: 'Proposed' };
    return { result: 'Error', message: `cannot create the HealingProposal: ${reply.message}` };
  }
}
