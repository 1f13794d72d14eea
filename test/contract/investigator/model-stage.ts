// SPDX-License-Identifier: Apache-2.0
/** The real operator on the simulated cluster, with its real client for a scripted model on loopback. */
import { onTestFinished } from 'vitest';
import { PROPOSALS } from '../../../src/api/healing-proposal.ts';
import { ASK_MODEL } from '../../../src/base/domain/cluster/marks.ts';
import { CASE_TYPES } from '../../../src/control/investigator/case-file/gather.ts';
import type { ModelEndpoint } from '../../../src/control/investigator/endpoint/ports.ts';
import type { ApiRequest, Transport } from '../../../src/kubernetes/client/transport/transport.ts';
import { readConfig } from '../../../src/operator/config.ts';
import { modelEndpoint } from '../../../src/operator/model.ts';
import { installProposers } from '../../model/people.ts';
import { type Script, startModelServer } from '../../rig/model-server.ts';
import type { Json } from '../../soak/cluster/objects.ts';
import { CannedTransport } from '../../unit/cli/canned-cluster.ts';
import type { RevertStage } from '../loop/revert-stage.ts';
import { freeze, trialStage } from '../loop/trial-stage.ts';

export const OPERATOR = 'system:serviceaccount:homeostat-system:homeostat';
const NAMESPACES = { group: '', resource: 'namespaces' };
const SELF = {
  '/apis/authentication.k8s.io/v1/selfsubjectreviews': {
    status: { userInfo: { username: OPERATOR } },
  },
};
const NO_METRICS = [{ path: /metrics\.k8s\.io/, code: 404, message: 'not found' }];

/** Serves the present objects, and the same log for every container. */
const transportOf = ({ server, clock }: RevertStage, log: string, reads: string[]) =>
  ({
    request: async (request: ApiRequest) => {
      reads.push(request.path);
      const line = `${new Date(clock.wallMs()).toISOString()} ${log}\n`;
      if (request.path.endsWith('/log')) return { status: 200, headers: {}, body: line };
      const objects = [NAMESPACES, ...CASE_TYPES]
        .filter(({ resource }) => request.path.includes(`/${resource}`))
        .flatMap((type) => server.all(type).map((object: Json) => ({ in: type.resource, object })));
      return new CannedTransport(objects, NO_METRICS, SELF).request(request);
    },
    close: async () => undefined,
  }) as Transport;

/**
 * Both pods of `web` freeze after a harmless edit, in mode Auto. The operator asks to try a restart.
 * @param options `optIn` is the value of the annotation; `null`: there is none
 */
export const modelStage = async (
  script: Script,
  { optIn = 'true', flags = [], log = 'ERROR connection refused', observer }: Json = {},
) => {
  const model = await startModelServer(script);
  const reads: string[] = [];
  const calls = { pending: new Set<Promise<unknown>>(), isAwaited: true };
  const config = readConfig([`--model-url=${model.url}`, '--model-name=big', ...flags], {});
  const annotate = ({ server }: RevertStage, value: string | null) =>
    server.update(NAMESPACES, { name: 'shop' }, ({ metadata }: Json) => {
      metadata.annotations = value === null ? {} : { [ASK_MODEL]: value };
    });
  const stage = await trialStage({
    others: ['db'],
    prepare: (prepared: RevertStage) => {
      annotate(prepared, optIn);
      installProposers(prepared.server);
      const endpoint = modelEndpoint(config, transportOf(prepared, log, reads)) as ModelEndpoint;
      const ask: ModelEndpoint['ask'] = (request, signal) => {
        const call = endpoint.ask(request, signal).finally(() => calls.pending.delete(call));
        calls.pending.add(call);
        return call;
      };
      prepared.surroundings = { model: { ...endpoint, ask }, observer };
    },
  });
  const close = async (): Promise<void> => {
    stage.kill();
    await model.close();
  };
  onTestFinished(close);
  stage.edit({ LOG: 'b' }, 'helm');
  await stage.run(10);
  freeze(stage);
  return {
    stage,
    model,
    reads,
    calls,
    close,
    transport: transportOf(stage, log, []),
    annotate: (value: string | null) => annotate(stage, value),
    proposals: (): readonly Json[] => stage.server.peek(PROPOSALS),
    /** The virtual clock stands still during a call, unless `calls.isAwaited` is off. */
    run: async (seconds: number, isDone: () => unknown = () => false): Promise<void> => {
      for (let left = seconds; left > 0 && !isDone(); left -= 1) {
        await stage.run(1);
        if (calls.isAwaited) await Promise.all(calls.pending);
      }
    },
  };
};
