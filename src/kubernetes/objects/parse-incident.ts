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
import { parseObject } from './parse-kinds.ts';

const parseAs = <Spec>(raw: unknown, specSchema: z.ZodType<Spec>) => {
  const incident = parseObject(raw, specSchema, incidentStatusSchema);
  return incident?.status ? { ...incident, status: completeIncident(incident.status) } : incident;
};

/** Reads an Incident about a container; `null` when it is none, or of a version with states unknown to us. */
export const parseIncident = (raw: unknown): Incident | null => parseAs(raw, incidentSpecSchema);

/** Reads an Incident about an InvariantSpec, a quorum, a ReplicaHold or the platform; `null` when it is none. */
export const parseViolation = (raw: unknown): Violation | null =>
  parseAs(raw, violationSpecSchema) ??
  parseAs(raw, groupIncidentSpecSchema) ??
  parseAs(raw, holdIncidentSpecSchema) ??
  parseAs(raw, platformIncidentSpecSchema);
