// SPDX-License-Identifier: Apache-2.0
// `kubectl homeostat` as a plugin of the real kubectl on a real API server: every command of its page works, and so do
// the commands that `doctor` names.
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { listAt } from '../../../src/kubernetes/objects/raw-json.ts';
import { codeBlocks, ROOT, textOf } from '../../docs/markdown.ts';
import { healingAction } from '../../fixtures/api/records.ts';
import type { ControlPlane } from '../../rig/control-plane/control-plane.ts';
import { installPlugin } from '../../rig/operator/bundle-operator.ts';
import { apply, fastPolicy, namespaceObject, webDeployment } from '../../rig/operator/objects.ts';
import { ensureBinaries } from '../../rig/toolchain/ensure-binaries.ts';
import { type CommandResult, runCommand } from '../../rig/toolchain/run-command.ts';
import { sharedControlPlane } from '../shared-control-plane.ts';

/** The page says `shop`, which belongs to another test here. */
const [SHOP, OPERATOR] = ['cli-shop', 'homeostat-system'];
const OURS = `/apis/homeostat.dev/v1alpha1/namespaces/${SHOP}`;
const [ACTIONS, APPROVALS] = [`${OURS}/healingactions`, `${OURS}/healingapprovals`];

let cluster: ControlPlane;
let environment: Readonly<Record<string, string>>;
const finished = new AbortController();

/** Runs a line as a person at a shell does. */
const type = (line: string): Promise<CommandResult> =>
  runCommand('bash', ['-o', 'pipefail', '-c', line], { env: environment, cwd: ROOT });

const waitingAction = (name: string) => ({
  ...healingAction,
  metadata: { name, namespace: SHOP },
  spec: { ...healingAction.spec, mode: 'Approve' },
});

/** Says of every approval that it counted, as the operator does. */
const takeApprovals = async (): Promise<void> => {
  while (!finished.signal.aborted) {
    const { body } = await cluster.request<{
      items?: readonly {
        readonly metadata: { name: string };
        readonly status?: { result?: string };
      }[];
    }>('GET', APPROVALS);
    for (const { metadata, status } of body.items ?? []) {
      if (status?.result !== undefined) continue;
      const path = `${APPROVALS}/${metadata.name}/status`;
      await cluster.request('PATCH', path, { status: { result: 'Counted' } });
    }
    await new Promise((resolve) => setTimeout(resolve, 300));
  }
};

let taking: Promise<void> = Promise.resolve();

beforeAll(async () => {
  cluster = await sharedControlPlane();
  const { kubectl } = await ensureBinaries(['kubectl']);
  const bin = join(cluster.dir, 'cli-bin');
  await installPlugin(join(bin, 'kubectl-homeostat'));
  environment = {
    PATH: [bin, ...[kubectl, process.execPath].map(dirname), process.env['PATH']].join(':'),
    KUBECONFIG: cluster.kubeconfigPath,
    HOME: cluster.dir,
    NODE_COMPILE_CACHE: join(cluster.dir, 'cli-cache'),
  };
  await apply(cluster, [namespaceObject(SHOP), namespaceObject(OPERATOR)]);
  const names = ['ask-first-5f2c9a7d10', 'ask-first-7e0b1c44aa'];
  const policy = fastPolicy(SHOP);
  await apply(cluster, [
    webDeployment(SHOP),
    { ...policy, metadata: { ...policy.metadata, name: 'web-leak' } },
    ...names.map(waitingAction),
  ]);
  for (const name of names) {
    const status = { phase: 'AwaitingApproval' };
    await cluster.request('PATCH', `${ACTIONS}/${name}/status`, { status });
  }
  taking = takeApprovals();
}, 20 * 60_000);

afterAll(async () => {
  finished.abort();
  await taking;
  for (const namespace of [SHOP, OPERATOR]) {
    await cluster?.kubectl(['delete', 'namespace', namespace, '--wait=false']);
  }
});

/** What each ends with where no operator runs; the others with 0. */
const FINDINGS = /homeostat (status|doctor)/;

describe('kubectl homeostat', () => {
  it('does all that its pages say', async () => {
    const lines = ['use-the-command-line', 'limit-healing', 'autoscale']
      .flatMap((page) => codeBlocks(textOf(`docs/howto/${page}.md`)))
      .filter(({ isRun }) => isRun)
      .flatMap(({ body }) =>
        body
          .trim()
          .replaceAll(/shop\b(?!\.csv)/g, SHOP)
          .split('\n'),
      );
    expect(lines.length).toBeGreaterThan(10);
    for (const line of lines) {
      const { code, stdout, stderr } = await type(line);
      expect({ line, code, stderr }).toEqual({
        line,
        code: FINDINGS.test(line) ? 1 : 0,
        stderr: '',
      });
      expect(stdout).not.toBe('');
    }
  });

  describe('beside a tool that applies the policy from git', () => {
    const SERVER_SIDE = '--server-side --force-conflicts --field-manager=kustomize-controller';
    const fromGit = (name: string, flags: string, pauseRequests?: readonly string[]) => {
      const policy = fastPolicy(SHOP, { pauseRequests });
      const file = JSON.stringify({ ...policy, metadata: { name, namespace: SHOP } });
      return {
        sync: async () =>
          expect(await type(`kubectl apply ${flags} -f - <<< '${file}'`)).toMatchObject({
            code: 0,
          }),
        run: (words: string) => type(`kubectl homeostat ${words} policy/${name} -n ${SHOP}`),
        entries: async () => {
          const { body } = await cluster.request('GET', `${OURS}/healingpolicies/${name}`);
          return listAt(body, 'spec', 'pauseRequests');
        },
      };
    };
    const ours = expect.stringMatching(/Z: night$/);

    it.each([
      ['client-side', '', undefined],
      ['server-side', SERVER_SIDE, undefined],
      ['server-side-empty', SERVER_SIDE, []],
      ['server-side-held', SERVER_SIDE, ['release']],
    ])('keeps its pause, and leaves those of the file: %s', async (name, flags, written) => {
      const { sync, run, entries } = fromGit(name, flags, written);
      const theirs = written ?? [];
      await sync();
      expect((await run('pause --reason night')).stdout).not.toContain('next apply');
      await sync();
      expect(await entries()).toEqual([...theirs, ours]);
      expect(await run('resume')).toMatchObject({ code: theirs.length === 0 ? 0 : 1 });
      expect(await entries()).toEqual(theirs);
    });

    it('says where the next apply ends its pause, and ends those of others when told to', async () => {
      const { sync, run, entries } = fromGit('client-side-held', '', ['release', 'ops']);
      await sync();
      expect((await run('pause')).stdout).toContain('next apply');
      await sync();
      expect(await entries()).toEqual(['release', 'ops']);
      expect(await run('resume --force')).toMatchObject({ code: 0 });
      expect(await entries()).toEqual([]);
    });
  });

  it('mends by the commands of `doctor` what can be mended without the internet', async () => {
    const status = {
      telemetry: [
        {
          workload: 'Deployment/web',
          traces: 'Absent',
          red: 'Absent',
          resources: 'Absent',
          logs: 'Absent',
        },
      ],
    };
    const path = `${OURS}/healingpolicies/web-leak/status`;
    await cluster.request('PATCH', path, { status });
    const look = async () => {
      const { stdout } = await type('kubectl homeostat doctor -o json');
      return JSON.parse(stdout) as readonly {
        readonly state: string;
        readonly says: string;
        readonly mend?: readonly string[];
      }[];
    };
    const commands = (await look()).flatMap(({ mend = [] }) => mend);
    const applying = commands.filter((each) => each.startsWith('kubectl homeostat manifests'));
    expect(applying.map((each) => each.split(' ')[3])).toEqual([
      'permissions',
      'approvals',
      'collector',
    ]);
    for (const command of applying) {
      expect(await type(command)).toMatchObject({ code: 0, stderr: '' });
    }
    const after = await look();
    expect(after.map(({ says }) => says)).toContainEqual(
      expect.stringMatching(/^the operator has all \d+ permissions that it needs$/),
    );
    expect(after.map(({ says }) => says)).toContain('approvals are enabled');
    const collectors = await cluster.kubectl([
      'get',
      'daemonset',
      '-n',
      'homeostat-system',
      '-o',
      'name',
    ]);
    expect(collectors.stdout).toBe('daemonset.apps/node-collector\n');
    await type('kubectl delete daemonset node-collector -n homeostat-system --wait=false');
    // It would judge the approvals of other tests too.
    const admission = 'validatingadmissionpolicy,validatingadmissionpolicybinding';
    await type(`kubectl delete ${admission} homeostat-system-homeostat-approvals`);
    await type('kubectl delete clusterrole,clusterrolebinding homeostat-system-homeostat-rights');
  });
});
