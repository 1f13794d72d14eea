// SPDX-License-Identifier: Apache-2.0

import type { z } from 'zod';
import {
  holdIncidentSpecSchema,
  type Incident,
  incidentSpecSchema,
  incidentStatusSchema,
  type Violation,
  violationSpecSchema,
} from '../../api/incident.ts';
import { platformIncidentSpecSchema } from '../../api/platform-incident.ts';
import { groupIncidentSpecSchema } from '../../api/quorum-incident.ts';
import { completeIncident } from './complete.ts';
import { parseMeta } from './parse-kinds.ts';
import { at } from './raw-json.ts';

const parseAs = <S extends z.ZodType>(raw: unknown, specSchema: S) => {
  const metadata = parseMeta(raw);
  const spec = specSchema.safeParse(at(raw, 'spec'));
  if (metadata === null || !spec.success) return null;
  const rawStatus = at(raw, 'status');
  if (rawStatus === undefined) return { metadata, spec: spec.data };
  const status = incidentStatusSchema.safeParse(rawStatus);
  return status.success
    ? { metadata, spec: spec.data, status: completeIncident(status.data) }
    : null;
};

/** Reads an Incident about a container; `null` when it is none, or of a version with states unknown to us. */
export const parseIncident = (raw: unknown): Incident | null => parseAs(raw, incidentSpecSchema);

/** Reads an Incident about an InvariantSpec, a quorum, a ReplicaHold or the platform; `null` when it is none. */
export const parseViolation = (raw: unknown): Violation | null =>
  parseAs(raw, violationSpecSchema) ??
  parseAs(raw, groupIncidentSpecSchema) ??
  parseAs(raw, holdIncidentSpecSchema) ??
  parseAs(raw, platformIncidentSpecSchema);
