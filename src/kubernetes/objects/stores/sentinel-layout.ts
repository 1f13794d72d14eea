// SPDX-License-Identifier: Apache-2.0
// Finds the server and the Sentinel in a pod template. The charts name their ports `redis`, `valkey`, `redis-tls`,
// `sentinel`, `redis-sentinel` and the like; Bitnami's keep one port for both plaintext and TLS.
import { z } from 'zod';
import type { QuorumTarget } from '../../../api/quorum.ts';

const listOf = <T extends z.ZodType>(item: T) => z.array(item).catch([]);

const containerSchema = z.object({
  name: z.string(),
  ports: listOf(z.object({ name: z.string().default(''), containerPort: z.int() })),
  volumeMounts: listOf(z.object({ name: z.string(), mountPath: z.string() })),
});

const templateSchema = z.object({
  spec: z.object({
    containers: listOf(containerSchema),
    volumes: listOf(z.looseObject({ name: z.string() })),
  }),
});

export type Process = 'server' | 'sentinel';

const DEFAULT_PORTS = { server: 6379, sentinel: 26_379 } as const;

const processOf = (container: string, name: string, port: number): Process | null => {
  if (/metric|export/.test(container + name)) return null;
  if (name.includes('sentinel') || port === DEFAULT_PORTS.sentinel) return 'sentinel';
  if (port === DEFAULT_PORTS.server) return 'server';
  if (container.includes('sentinel')) return 'sentinel';
  return /redis|valkey/.test(container + name) ? 'server' : null;
};

interface Described {
  readonly template: unknown;
  readonly target: QuorumTarget;
}

const find = ({ template, target }: Described, process: Process) => {
  const { containers = [], volumes = [] } = templateSchema.safeParse(template).data?.spec ?? {};
  const given = process === 'server' ? target.port : target.sentinelPort;
  const ports = containers.flatMap((container) =>
    container.ports.map(({ name, containerPort: port }) => ({ container, name, port })),
  );
  const own = ports.filter(
    (each) => processOf(each.container.name, each.name, each.port) === process,
  );
  const found =
    ports.find(({ port }) => port === given) ??
    own.find(({ name }) => /tls|ssl/.test(name) === (target.serverName !== undefined)) ??
    own[0];
  const port = given ?? found?.port ?? DEFAULT_PORTS[process];
  const container =
    found?.container ?? containers.find(({ name }) => processOf(name, '', 0) === process);
  return { port, container, volumes };
};

/** Returns the port of a process, and its container if the template shows it. */
export const locate = (group: Described, process: Process) => {
  const { port, container } = find(group, process);
  return { port, container: container?.name };
};

/** Returns whether the server's files in this directory outlast its pod, if the template shows it. */
export const outlastsPod = (group: Described, directory: string): boolean | undefined => {
  const { container, volumes } = find(group, 'server');
  if (container === undefined) return undefined;
  const [mount] = container.volumeMounts
    .filter(({ mountPath }) => `${directory}/`.startsWith(mountPath.replace(/\/*$/, '/')))
    .toSorted((a, b) => b.mountPath.length - a.mountPath.length);
  // A mount without a volume is one of the StatefulSet's claims.
  const volume = volumes.find(({ name }) => name === mount?.name);
  return mount !== undefined && !volume?.['emptyDir'] && !volume?.['ephemeral'];
};
