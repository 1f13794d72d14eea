// SPDX-License-Identifier: Apache-2.0

import type { ServiceFacts } from '../../base/domain/cluster/entity.ts';
import { isPort, isTcp } from './pod-ports.ts';
import { at, listAt, textAt, textsAt } from './raw-json.ts';

/** What a headless Service has instead of an address. */
const HEADLESS = 'None';

/** Reads a raw Service; `null` when it selects no pods: what is behind it is then not ours to say. */
export const serviceFacts = (raw: unknown): ServiceFacts | null => {
  const namespace = textAt(raw, 'metadata', 'namespace');
  const name = textAt(raw, 'metadata', 'name');
  const selector = textsAt(raw, 'spec', 'selector');
  const isWhole = namespace !== '' && name !== '' && Object.keys(selector).length > 0;
  // The API server keeps the selector of an ExternalName Service and does not heed it.
  if (!isWhole || textAt(raw, 'spec', 'type') === 'ExternalName') return null;
  const addresses = [textAt(raw, 'spec', 'clusterIP'), ...listAt(raw, 'spec', 'clusterIPs')];
  const ips = addresses.filter((ip): ip is string => typeof ip === 'string');
  // Clients of a headless Service connect to the pods themselves, so only a name must match.
  const targetPorts = listAt(raw, 'spec', 'ports')
    .map((port) => at(port, 'targetPort') ?? at(port, 'port'))
    .filter(isPort)
    .filter((port) => typeof port === 'string' || !ips.includes(HEADLESS));
  const ports = listAt(raw, 'spec', 'ports');
  return {
    namespace,
    name,
    selector,
    ...(targetPorts.length > 0 && { targetPorts }),
    ...(ports.length > 0 && !ports.some(isTcp) && { protocol: textAt(ports[0], 'protocol') }),
    ips: [...new Set(ips)].filter((ip) => ip !== '' && ip !== HEADLESS),
  };
};
