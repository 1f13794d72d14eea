// SPDX-License-Identifier: Apache-2.0
/** The ports that the containers of a pod declare, and those that their probes use. */
import { at, listAt, textAt } from './raw-json.ts';

/** A number, or the name of a container port. */
export type Port = number | string;

/** The fields of a container that hold a probe. */
export const PROBE_FIELDS = ['livenessProbe', 'readinessProbe', 'startupProbe'] as const;

/** The fields of a probe that have a port. */
export const PROBE_HANDLERS = ['httpGet', 'tcpSocket', 'grpc'] as const;

export interface PodPorts {
  /** Numbers and names. A container may listen on others too. */
  readonly declared: readonly Port[];
  /** It declares a port for UDP or SCTP. */
  readonly hasOtherProtocol?: true;
  readonly probed: readonly {
    readonly container: string;
    readonly probe: (typeof PROBE_FIELDS)[number];
    readonly port: Port;
  }[];
}

export const isPort = (value: unknown): value is Port =>
  typeof value === 'number' || (typeof value === 'string' && value !== '');

export const isTcp = (port: unknown): boolean => (at(port, 'protocol') ?? 'TCP') === 'TCP';

/** Reads the ports of raw containers; nothing if they have none. */
export const portsOf = (containers: readonly unknown[]): { readonly ports?: PodPorts } => {
  const declared = containers
    .flatMap((each) => listAt(each, 'ports'))
    .flatMap((port) => [at(port, 'containerPort'), at(port, 'name')])
    .filter(isPort);
  const probed = containers.flatMap((each) =>
    PROBE_FIELDS.flatMap((probe) =>
      PROBE_HANDLERS.map((handler) => at(each, probe, handler, 'port'))
        .filter(isPort)
        .map((port) => ({ container: textAt(each, 'name'), probe, port })),
    ),
  );
  const hasOtherProtocol = containers.some((each) => !listAt(each, 'ports').every(isTcp));
  return declared.length + probed.length === 0
    ? {}
    : { ports: { declared, probed, ...(hasOtherProtocol && { hasOtherProtocol }) } };
};
