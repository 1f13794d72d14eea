// SPDX-License-Identifier: Apache-2.0

import { argoCdHealth, argoCdSettings } from './argocd-health.ts';
import { chartApprovals } from './chart-approvals.ts';
import { chartCrds } from './chart-crds.ts';
import { chartRbac } from './chart-rbac.ts';
import { chartReadme } from './chart-readme.ts';
import { chartRecommendedPolicy } from './chart-recommended-policy.ts';
import { cliCollector } from './cli-collector.ts';
import { crds } from './crds.ts';
import type { Generator } from './generator.ts';
import { kubernetesFields } from './kubernetes-fields.ts';
import { manifestCrds } from './manifest-crds.ts';
import { otlpConformance } from './otlp-conformance.ts';
import { referenceActions } from './reference-actions.ts';
import { referenceApprovalReasons } from './reference-approval-reasons.ts';
import { referenceCanonicalNames } from './reference-canonical-names.ts';
import { referenceCommandLine } from './reference-command-line.ts';
import { referenceConfiguration } from './reference-configuration.ts';
import { referenceDetectors } from './reference-detectors.ts';
import { referenceErrors } from './reference-errors.ts';
import { referenceEvents } from './reference-events.ts';
import { referenceGuards } from './reference-guards.ts';
import { referenceMetrics } from './reference-metrics.ts';
import { referenceNoEffect } from './reference-no-effect.ts';
import { specDocs } from './spec-docs.ts';

/** Every generator, sorted by id. */
export const generators = [
  argoCdHealth,
  argoCdSettings,
  chartApprovals,
  chartCrds,
  chartRbac,
  chartReadme,
  chartRecommendedPolicy,
  cliCollector,
  crds,
  kubernetesFields,
  manifestCrds,
  otlpConformance,
  referenceActions,
  referenceApprovalReasons,
  referenceCanonicalNames,
  referenceCommandLine,
  referenceConfiguration,
  referenceDetectors,
  referenceErrors,
  referenceEvents,
  referenceGuards,
  referenceMetrics,
  referenceNoEffect,
  specDocs,
] as const satisfies readonly Generator[];
