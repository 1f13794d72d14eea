// SPDX-License-Identifier: Apache-2.0
/** What a policy would have done, written down as it happens: incidents and records expire within a long recording. */
import type { Incident } from '../../api/incident.ts';
import type { IncidentDiagnosis } from '../../api/incident-diagnosis.ts';
import { isStopgap, restoresTemplate } from '../../base/domain/actions/action-traits.ts';
import type { Plan } from '../../base/domain/actions/healing.ts';
import { type Clock, timeText } from '../../base/domain/runtime/clock.ts';
import type { Submission } from '../../control/healing/execute/executor-ports.ts';
import { refusalOf } from '../../control/healing/execute/submissions.ts';
import { refusalKey } from '../../control/healing/plan/refusals.ts';
import type { Hindsight } from './hindsight.ts';

/** An action that was planned. */
export interface Planned {
  readonly time: string;
  readonly incident: string;
  readonly action: string;
  /** As `shop/deployment/web` or `shop/pod/web-1`. */
  readonly target: string;
  readonly message: string;
  /** A person would have been asked first. */
  readonly needsApproval: boolean;
  /** What that person would have had to check. */
  readonly approvalReason?: string;
  readonly notJudged: Hindsight['notJudged'];
  /** The root cause analysis that the action was taken on; missing for a leak, and for a refusal. */
  diagnosis?: IncidentDiagnosis;
}

/** One that was refused, from `time` until `lastTime`, for one reason. */
export interface Blocked extends Planned {
  readonly lastTime: string;
  /** `null`: it was refused before any guard could. */
  readonly guard: Hindsight['guard'];
  readonly reason: string;
}

const isUndecidedAgain = (before: Incident['status'], now: Incident['status']): boolean =>
  before?.reason === 'NoRemedy' && now?.reason === 'Detected';

/** An incident from when it opened, with the status that it had when it was acted on, or else its last before it was resolved. */
export interface Episode extends Pick<Incident, 'spec' | 'status'> {
  readonly time: string;
  readonly name: string;
  readonly target: string;
  resolvedTime?: string;
}

const named = (
  namespace: string,
  { kind = 'Pod', name }: { kind?: string; name: string },
): string => `${namespace}/${kind.toLowerCase()}/${name}`;

export class Journal {
  readonly incidents: Episode[] = [];
  readonly actions: Planned[] = [];
  readonly blocked: Blocked[] = [];
  readonly #clock: Clock;
  readonly #open = new Map<string, Episode>();
  /** By incident, until it is resolved. */
  readonly #refusals = new Map<string, Map<string, Blocked>>();
  readonly #answered = new Set<string>();
  /** By incident: the action on a root cause whose diagnosis comes with the next status. */
  readonly #undiagnosed = new Map<string, Planned>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** True when the incident has had its cure, or its stopgap if that is what is planned. */
  isAnswered(plan: Plan): boolean {
    return this.#answered.has(refusalKey(plan));
  }

  /** Takes note of an incident that was written. */
  see({ metadata: { namespace, name }, spec, status }: Incident): void {
    const [open, time] = [this.#open.get(name), timeText(this.#clock.wallMs())];
    if (status?.state === 'Resolved') {
      if (open !== undefined) open.resolvedTime = time;
      for (const known of [this.#open, this.#refusals, this.#answered, this.#undiagnosed])
        known.delete(name);
      return;
    }
    const action = this.#undiagnosed.get(name);
    this.#undiagnosed.delete(name);
    if (action !== undefined && status?.diagnosis !== undefined)
      action.diagnosis = status.diagnosis;
    // What it says after its action is of a past that would not have been.
    if (action === undefined && open?.status !== undefined && this.#answered.has(name)) return;
    // While its alarms end, an Incident is `Detected` again, which must not hide why nothing was done.
    if (action === undefined && isUndecidedAgain(open?.status, status)) return;
    const episode = open ?? { time, name, target: named(namespace, spec.subject.workload), spec };
    if (open === undefined) this.incidents.push(episode);
    this.#open.set(name, Object.assign(episode, { status }));
  }

  /** Takes note of what became of a plan. */
  judged(plan: Plan, submission: Submission, said: Hindsight | undefined): void {
    const { incident, step, target, diagnosis } = plan;
    const planned = {
      time: timeText(this.#clock.wallMs()),
      incident,
      action: step.action,
      target: named(
        target.pod.namespace,
        restoresTemplate(step.action) ? target.workload : target.pod,
      ),
      needsApproval: plan.needsApproval === true,
      notJudged: said?.notJudged ?? {},
    };
    if (submission.kind === 'recorded') {
      this.#answered.add(refusalKey(plan));
      if (!isStopgap(step.action)) this.#answered.add(incident);
      const { approvalReason } = submission.record.spec;
      const stored = this.#open.get(incident)?.status?.diagnosis;
      const isDiagnosed = diagnosis.fault !== undefined;
      const action = {
        ...planned,
        message: diagnosis.evidence.summary,
        ...(approvalReason !== undefined && { needsApproval: true, approvalReason }),
        ...(isDiagnosed && stored !== undefined && { diagnosis: stored }),
      };
      this.actions.push(action);
      if (isDiagnosed) this.#undiagnosed.set(incident, action);
      return;
    }
    const { reason, message } = refusalOf(submission);
    const known = this.#refusals.get(incident) ?? new Map<string, Blocked>();
    const [key, lastTime] = [`${step.action} ${reason}`, planned.time];
    const row = known.get(key) ?? {
      ...planned,
      guard: said?.guard ?? null,
      reason,
      message,
      lastTime,
    };
    if (!known.has(key)) this.blocked.push(row);
    this.#refusals.set(incident, known.set(key, Object.assign(row, { lastTime })));
  }
}
