// SPDX-License-Identifier: Apache-2.0
/**
 * Approves a request to roll a Helm release back, and carries it out: preview, consent, the approval, the operator's
 * admission, `helm rollback`, and a report to the operator, which then replaces pods and verifies.
 */
import { isDeepStrictEqual } from 'node:util';
import type { HelmRun } from '../../api/healing-approval.ts';
import type { HelmRollback } from '../../base/domain/actions/revert.ts';
import { systemClock } from '../../base/instrumentation/system-clock.ts';
import { collectionPath, type KubeObject } from '../../kubernetes/client/resource.ts';
import {
  type ApprovalRequest,
  approvalObject,
  decisionArguments,
} from '../../kubernetes/objects/approval-request.ts';
import { at, listAt, textAt } from '../../kubernetes/objects/raw-json.ts';
import { type Cluster, whoAmI } from '../cluster.ts';
import { EXIT, Failure } from '../exit.ts';
import { KINDS } from '../kinds.ts';
import type { Answer, Asked } from '../subcommand.ts';
import { temporaryAccount, tokenOf } from './account.ts';
import { type Bounds, BUILT_IN_EDIT, refusalsOf, rulesFor, whyOutOfBounds } from './bounds.ts';
import { expectConsent, hooksIn, previewLines, untouchedIn, withoutSecrets } from './consent.ts';
import { Helm } from './helm.ts';
import { objectText, previewOf } from './preview.ts';
import { startRelay } from './relay.ts';
import { revisionsFor } from './revisions.ts';

const ADMISSION_MS = 60_000;
const POLL_MS = 500;
const EDIT = '/apis/rbac.authorization.k8s.io/v1/clusterroles/edit';

interface Run {
  readonly asked: Asked;
  readonly cluster: Cluster;
  readonly action: KubeObject;
  readonly request: ApprovalRequest;
  readonly helm: Helm;
}

const boundsOf = async ({ asked, cluster }: Run): Promise<Bounds> => {
  const { namespace } = cluster;
  if (asked.options['serviceAccount']) return { namespace };
  const role = await cluster.request({ method: 'GET', path: EDIT }).catch(() => null);
  const rules = listAt(role, 'rules').map(Object);
  return { namespace, edit: rules.length > 0 ? rules : BUILT_IN_EDIT };
};

/** Returns what the approver has consented to. Nothing is written yet. @throws Failure */
const agree = async (run: Run, wanted: HelmRollback) => {
  const { asked, cluster, helm, request } = run;
  const { hooks } = asked.options;
  if (hooks !== undefined && hooks !== 'run' && hooks !== 'skip')
    throw new Failure(EXIT.usage, '--hooks must be run or skip');
  const history = await helm.history();
  const revisions = revisionsFor(history, wanted);
  if ('refusal' in revisions)
    throw new Failure(EXIT.finding, `nothing was approved: ${revisions.refusal}`);
  const stored = await helm.stored(revisions);
  const bounds = await boundsOf(run);
  const preview = await previewOf(hooks === 'skip' ? { ...stored, hooks: '' } : stored, {
    cluster,
    release: helm.release,
    mayWrite: (object) => whyOutOfBounds(object, bounds) === null,
  });
  const summary = `Roll release ${helm.release} back from revision ${revisions.from} to ${revisions.to}`;
  const lines = [`Request ${request.id}: ${request.what}`, `${summary}:`, ...previewLines(preview)];
  for (const line of lines) asked.progress(line, true);
  const refusals = refusalsOf(preview, bounds);
  if (refusals.length > 0)
    throw new Failure(
      EXIT.finding,
      `the rollback is refused: ${refusals.join('; ')}. Deploy corrected values instead`,
    );
  const stray = preview.find(({ live, after, current }) => live && after && !current);
  if (stray && (await helm.isVersion3()))
    throw new Failure(
      EXIT.finding,
      `nothing was approved: ${objectText(stray)} exists although revision ${revisions.from} lacks it, at which Helm 3 stops halfway. Run this again with Helm 4`,
    );
  await expectConsent(asked, preview, summary);
  return { history, revisions, stored, preview };
};

type Agreed = Awaited<ReturnType<typeof agree>>;

/** Sets up the account and the relay, and returns the flags of `helm rollback`. */
const confine = async (
  { asked, cluster, action, helm }: Run,
  { history, revisions, stored, preview }: Agreed,
  cleanup: AsyncDisposableStack,
): Promise<readonly string[]> => {
  const { endpoint, namespace } = cluster;
  if (endpoint === undefined) throw new Failure(EXIT.unreachable, 'no cluster is configured');
  const stores = [...history.map(({ number }) => number), revisions.from + 1].map(
    (number) => `sh.helm.release.v1.${helm.release}.v${number}`,
  );
  const role = { action, rules: rulesFor(preview, stores) };
  const account =
    textAt(asked.options, 'serviceAccount') ||
    (await temporaryAccount(cluster, role, cleanup, (text) => asked.progress(text, true)));
  const token = await tokenOf(cluster, account);
  return [
    ...(await startRelay({ endpoint, token, namespace, untouched: untouchedIn(preview) }, cleanup)),
    ...(hooksIn(preview).length === 0 ? ['--no-hooks'] : []),
    // From the client side, Helm overwrites without this flag, and refuses it.
    ...(stored.isServerSide && preview.some(({ conflicts }) => conflicts?.length)
      ? ['--force-conflicts']
      : []),
  ];
};

/** Waits until the operator has admitted this approval. @throws Failure if it has not */
const admission = async ({ cluster, request }: Run, approval: string, signal: AbortSignal) => {
  let message = '';
  const untilMs = systemClock.monoMs() + ADMISSION_MS;
  while (systemClock.monoMs() < untilMs && !signal.aborted) {
    const status = at(await cluster.get(KINDS.actions, request), 'status');
    const decidedBy = textAt(status, 'approval', 'name');
    if (decidedBy === approval && at(status, 'phase') === 'Settling') return;
    if (decidedBy !== '' && decidedBy !== approval)
      throw new Failure(EXIT.finding, `helm was not run: ${decidedBy} has decided the request`);
    message = textAt(status, 'message');
    if (status === undefined || at(status, 'finishedAt')) break;
    await systemClock.sleep(POLL_MS, signal);
  }
  const why = signal.aborted ? 'interrupted' : `the operator has not admitted it: ${message}`;
  throw new Failure(EXIT.finding, `helm was not run, and your approval is withdrawn: ${why}`);
};

/** Helm has no lock and reads the release again, so this leaves another client as little time as possible. */
const expectUnchanged = async ({ helm }: Run, { history, revisions, stored }: Agreed) => {
  const now = { stored: await helm.stored(revisions), history: await helm.history() };
  if (!isDeepStrictEqual(now, { stored, history }))
    throw new Failure(
      EXIT.finding,
      `helm was not run: release ${helm.release} has changed since the preview`,
    );
};

/** Keeps the process alive, so that it can clean up. The first signal lets a running Helm finish, and the second stops it. */
const catchSignals = ({ progress }: Asked, cleanup: AsyncDisposableStack) => {
  const [first, second] = [new AbortController(), new AbortController()];
  const onSignal = (): void => {
    if (first.signal.aborted) second.abort();
    else progress('Stopping. A running helm may finish first, unless you interrupt again.', true);
    first.abort();
  };
  for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP']) {
    process.on(name, onSignal);
    cleanup.defer(() => void process.off(name, onSignal));
  }
  return { stop: first.signal, kill: second.signal };
};

/** Approves and rolls back. Returns the approval. @throws Failure */
const carryOut = async (run: Run, agreed: Agreed, cleanup: AsyncDisposableStack) => {
  const { asked, cluster, request, helm } = run;
  const revision = agreed.revisions.to;
  const { stop, kill } = catchSignals(asked, cleanup);
  const flags = await confine(run, agreed, cleanup);
  const reason = textAt(asked.options, 'reason');
  const approver = await whoAmI(cluster);
  const said = { decision: 'Approve', approver, ...(reason && { reason }) } as const;
  const record = (state: HelmRun) =>
    cluster.request({
      method: 'POST',
      path: collectionPath(KINDS.approvals, request.namespace),
      body: approvalObject(request, { ...said, helm: state }),
    });
  const approval = await record({ revision });
  const name = textAt(approval, 'metadata', 'name');
  let outcome: HelmRun['outcome'] = 'NotRun';
  try {
    await admission(run, name, stop);
    await expectUnchanged(run, agreed);
    if (stop.aborted) throw new Failure(EXIT.finding, 'helm was not run: interrupted');
    const error = await helm.rollBack(revision, flags, kill);
    outcome = error === null ? 'Done' : 'Failed';
    if (error === null) return approval;
    throw new Failure(
      EXIT.finding,
      `helm rollback ${helm.release} ${revision} has failed, and may have restored only some objects: ${withoutSecrets(error, agreed.preview)}`,
    );
  } finally {
    await record({ revision, approval: name, outcome }).catch((error: Error) =>
      asked.progress(`The operator was not told, and will replace no pod: ${error.message}`, true),
    );
  }
};

export const approveWithHelm = async (
  asked: Asked,
  cluster: Cluster,
  { record: action, request }: { readonly record: KubeObject; readonly request: ApprovalRequest },
): Promise<Answer> => {
  if (asked.local === undefined) {
    const command = `${asked.program} ${decisionArguments(request)}`;
    throw new Failure(EXIT.finding, `this request needs your own helm: run ${command}`);
  }
  // The current context may be switched while the preview is on the screen.
  const { context } = cluster.endpoint ?? {};
  const wanted = at(action, 'spec', 'revert', 'helm') as HelmRollback;
  const helm = new Helm(wanted.release, request.namespace, { ...asked.local, context });
  const run = { asked, cluster, action, request, helm };
  const agreed = await agree(run, wanted);
  const cleanup = new AsyncDisposableStack();
  const approval = await carryOut(run, agreed, cleanup).finally(() => cleanup.disposeAsync());
  const why = `${asked.program} why ${textAt(action, 'spec', 'workload', 'name')} -n ${request.namespace}`;
  const text = `Release ${helm.release} is rolled back to revision ${agreed.revisions.to}. The operator now verifies that. To follow it: ${why}`;
  return { data: approval, print: (page) => page.beside(0, [], text) };
};
