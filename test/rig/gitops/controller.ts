// SPDX-License-Identifier: Apache-2.0
// What Flux, Argo CD and KEDA have in common: CRDs, an identity of their own, and a process.
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { type Component, createComponent } from '../control-plane/component.ts';
import type { ControlPlane } from '../control-plane/control-plane.ts';
import { type ControllerName, ensureKindsOf } from '../toolchain/module-yaml.ts';

/** Runs kubectl and returns its output; throws when it fails. */
export const kubectlOrThrow = async (
  cluster: ControlPlane,
  args: readonly string[],
  input = '',
): Promise<string> => {
  const { code, stdout, stderr } = await cluster.kubectl(args, { input });
  if (code !== 0) throw new Error(`kubectl ${args.join(' ')}: ${stderr}`);
  return stdout;
};

/** Creates or updates objects by server-side apply. */
export const applyObjects = async (
  cluster: ControlPlane,
  ...items: readonly object[]
): Promise<void> => {
  const list = JSON.stringify({ apiVersion: 'v1', kind: 'List', items });
  await kubectlOrThrow(cluster, ['apply', '--server-side', '--force-conflicts', '-f', '-'], list);
};

/** Returns the manifest of a namespace. */
export const namespaceNamed = (name: string): object => ({
  apiVersion: 'v1',
  kind: 'Namespace',
  metadata: { name },
});

/** Installs the CRDs of the controllers and waits until they are served. */
export const installKinds = async (
  cluster: ControlPlane,
  names: readonly ControllerName[],
): Promise<void> => {
  const files = (await Promise.all(names.map(ensureKindsOf))).flatMap((file) => ['-f', file]);
  await kubectlOrThrow(cluster, ['apply', '--server-side', '--force-conflicts', ...files]);
  // kubectl gives up when it sees a CRD that has no conditions yet.
  await cluster.waitFor('the CRDs are established', () =>
    kubectlOrThrow(cluster, ['wait', '--for=condition=Established', ...files]),
  );
};

/** Describes the process of one controller. */
export interface ControllerOptions {
  /** Also its user name in the audit log. */
  readonly name: string;
  readonly command: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  readonly isReady: (logFile: string) => Promise<boolean>;
}

/** Starts a controller with every permission, and with its temporary files in the control plane's folder. */
export const startController = async (
  cluster: ControlPlane,
  { name, command, env, isReady }: ControllerOptions,
): Promise<Component> => {
  const home = join(cluster.dir, name);
  await mkdir(home, { recursive: true });
  const kubeconfig = await cluster.kubeconfigFor({ user: name, groups: ['system:masters'] });
  const logFile = `${home}.log`;
  const component = createComponent({
    name,
    logFile,
    watchdog: cluster.watchdog,
    command: () => command,
    env: { KUBECONFIG: kubeconfig, HOME: home, TMPDIR: home, ...env },
    isReady: () => isReady(logFile),
  });
  await component.start();
  return component;
};

/** Returns a readiness check that asks a port on loopback. */
export const answersAt = (port: number, path: string) => async (): Promise<boolean> =>
  (await fetch(`http://127.0.0.1:${port}${path}`)).ok;

/** Runs the `kubectl` commands with which a message ends. Their arguments have no spaces. */
export const runCommandsOf = async (cluster: ControlPlane, message: string): Promise<void> => {
  for (const command of message.slice(message.indexOf('kubectl ')).split(' && '))
    await kubectlOrThrow(cluster, command.replaceAll("'", '').split(' ').slice(1));
};
