// SPDX-License-Identifier: Apache-2.0
/** The console's writes. Each runs the subcommand of the same name, so the two cannot differ in what they send or say. */

import { systemClock } from '../../base/instrumentation/system-clock.ts';
import type { PauseTarget } from '../../console/model/parts.ts';
import type { WriteResult } from '../../console/model/protocol.ts';
import type { Writers } from '../../console/server.ts';
import { ApiError } from '../../kubernetes/client/api-error.ts';
import { isPendingRequest, requestOf } from '../../kubernetes/objects/approval-request.ts';
import { textAt } from '../../kubernetes/objects/raw-json.ts';
import { pause } from '../commands/pause.ts';
import { resume } from '../commands/resume.ts';
import { decide } from '../decide.ts';
import { EXIT, Failure } from '../exit.ts';
import { Page } from '../page.ts';
import { ASKING } from '../pending.ts';
import type { Answer, Asked } from '../subcommand.ts';
import type { LiveParts } from './live-reader.ts';
import { explainFailure } from './remedies.ts';

export const STALE: WriteResult = {
  outcome: 'stale',
  message:
    'Nothing was decided: this request is no longer pending. It has expired, was decided, or was replaced by another one.',
  command: null,
};

/** By `status.result` of the HealingApproval. */
const OUTCOMES: Readonly<Record<string, WriteResult['outcome']>> = {
  Counted: 'done',
  Ignored: 'refused',
};

/** @param isShared the user may have no terminal, so commands for the next step are left out */
const resultOf = (
  answer: Answer,
  outcome: WriteResult['outcome'],
  isShared = false,
): WriteResult => {
  const page = new Page({ width: Number.POSITIVE_INFINITY, isColoured: false });
  answer.print(page, false);
  const message = (isShared ? answer.brief : undefined) ?? page.toString().trim();
  return { outcome, message, command: null };
};

const argumentsOf = (target: PauseTarget): Pick<Asked, 'args' | 'namespace' | 'allNamespaces'> => {
  if (target.scope === 'everything') return { args: [], namespace: undefined, allNamespaces: true };
  const namespace = target.scope === 'policy' ? (target.namespace ?? undefined) : undefined;
  const kind =
    target.scope === 'policy' && namespace === undefined ? 'clusterpolicy' : target.scope;
  return { args: [`${kind}/${target.name}`], namespace, allNamespaces: false };
};

/** Builds the writers of a cluster. */
export const liveWriters = ({ cluster, settings, recent }: LiveParts): Writers => {
  const { program, operatorNamespace: operator, isShared } = settings;
  const typed = (line: ReturnType<typeof argumentsOf>, options: Asked['options']): Asked => ({
    ...line,
    options: { operator, ...options },
    program,
    now: systemClock.wallMs(),
    progress: () => undefined,
    contexts: async () => ({ all: [cluster.context], chosen: cluster.context }),
    cluster: async () => cluster.in(line.namespace ?? cluster.namespace),
  });
  const attempt = async (write: () => Promise<WriteResult>): Promise<WriteResult> => {
    try {
      return await write();
    } catch (error) {
      if (error instanceof Failure)
        return { outcome: 'refused', message: error.message, command: null };
      const { message, command } = explainFailure(error, 'such object', {
        program,
        server: cluster.server,
        isShared,
      });
      const isUnknown = error instanceof ApiError && error.outcome === 'unknown';
      const doubt = isUnknown
        ? ' The change may have been stored: check before you try again.'
        : '';
      return { outcome: 'refused', message: message + doubt, command };
    } finally {
      recent.clear();
    }
  };
  return {
    decide: ({ request: { kind, namespace, name, uid, id }, decision, reason }) =>
      attempt(async () => {
        const object = await cluster.get(ASKING[kind], { namespace, name });
        const current = requestOf(kind, object);
        if (!isPendingRequest(object) || current.uid !== uid || current.id !== id) return STALE;
        const line = { args: [`${kind}/${name}`], namespace, allNamespaces: false };
        const answer = await decide(
          typed(line, { request: id, reason: reason || undefined }),
          decision,
        );
        return resultOf(
          answer,
          OUTCOMES[textAt(answer.data, 'status', 'result')] ?? 'pending',
          isShared,
        );
      }),
    pause: ({ target, reason }) =>
      attempt(async () =>
        resultOf(
          await pause.run(typed(argumentsOf(target), { reason: reason || undefined })),
          'done',
          isShared,
        ),
      ),
    resume: ({ target }) =>
      attempt(async () => {
        const answer = await resume.run(typed(argumentsOf(target), {}));
        return resultOf(answer, answer.code === EXIT.fine ? 'done' : 'refused');
      }),
  };
};
