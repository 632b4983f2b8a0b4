// The one list of problems. What several nodes report alike stands once, with the alarms that it has raised.
import { path } from '../../api/client';
import type { Alarm, Problem, StorageGuests } from '../../api/types';
import { list, percent, size, sizeOf } from '../../i18n/format';
import { reasonText } from '../../i18n/reasons';
import { word } from '../../i18n/words';
import { groupBy } from '../san/model';
import type { Storage } from '../storages/model';
import { guestLabel, storageAddress } from '../storages/names';
import { t as storagesText } from '../storages/texts';
import { remedyOf } from './advice';
import { t } from './texts';

export interface Trouble {
  key: string;
  state: 'failed' | 'warning';
  title: string;
  detail?: string;
  since?: number;
  action?: { label: string; to: string };
  /** The views whose counts include it. */
  places: string[];
  storage?: string;
  reports: Problem[];
  alarms?: Alarm[];
}

type Reports = [Problem, ...Problem[]];

/** This advice names a command for which the problem's link stands in. */
const ADVICE_FOR_TERMINALS =
  /^DO_(SHOW_|START_NODE$|TAKE_OVER|REMOVE_CAUSE|CORRECT_STORAGE|UNFENCE|FENCE_AGAIN|ARM_HA|RESUME_GUEST)/;
const FAILURES = ['UNRESPONSIVE', 'INACTIVE', 'BROKEN'];
/** These concern what a LUN holds, which is the same on all nodes, and not its paths. */
const OF_CONTENT = ['VG_COPY', 'VG_NAMESAKE'];

export const isProblem = ({ severity }: Problem) => severity === 'error' || severity === 'warning';

const unique = <T>(items: T[]) => [...new Set(items)];
export const few = (names: string[]) =>
  names.length > 5 ? `${names.slice(0, 5).join(', ')} (+${names.length - 5})` : list(names);
export const sentences = (...parts: (string | false | undefined)[]) =>
  parts.flatMap((part) => (part ? part.replace(/(?<![.。])$/, '.') : [])).join(' ');
const capitalized = (text: string) =>
  text.replace(/^(?!pvesm|storaged|storagectl|libvirt)\p{Ll}(?=\p{L}*[ ,])/u, (first) => first.toUpperCase());
const grouped = (problems: Problem[], keyOf: (problem: Problem) => unknown[]) =>
  [...groupBy(problems.filter(isProblem), (problem) => keyOf(problem).join('/'))] as [string, Reports][];
const nodesOf = (reports: { node?: string }[]) => few(unique(reports.flatMap(({ node }) => node ?? [])));
const seeWhy = (to: string) => ({ label: storagesText('seeWhy'), to });

export const onPage = (place: string, name: string, to = place) => ({
  places: [place],
  reports: [],
  action: { label: t('open', { name }), to },
});

const isStoppedDrain = ({ code, storage }: Problem) => code === 'WORK_STOPPED' && !!storage;

function actionOf(problem: Problem): Trouble['action'] {
  const { code, storage, lun, member, node, guest, job, object = '' } = problem;
  // A node that was removed from the cluster has no page.
  if (remedyOf(problem) === 'forceUnfence') return undefined;
  if (code === 'LINK_DOWN') return seeWhy('/cluster/links');
  if (isStoppedDrain(problem)) return seeWhy(`${storageAddress(object)}/drain`);
  if (lun) return { label: OF_CONTENT.includes(code) ? word('show') : t('showPaths'), to: path`/san/${lun}` };
  if (job) return seeWhy('/backup');
  if (code === 'TARGET_FAILED') return seeWhy('/notifications');
  if (code.startsWith('HA_')) return seeWhy('/ha');
  if (guest && !member) return { label: t('open', { name: guest }), to: path`/guests/${guest}` };
  if (member) return { label: t('open', { name: member }), to: path`/nodes/${member}` };
  if (storage) return seeWhy(storageAddress(storage) + (code === 'STORAGE_FULL' ? '' : '/nodes'));
  // The page of the cluster would only repeat the problem.
  return node && /WORKERS|CERTIFICATE|MULTIPATHD/.test(code) ? seeWhy(path`/nodes/${node}`) : undefined;
}

function troubleOf([key, reports]: [string, Reports]): Trouble {
  const worst = reports.find(({ severity }) => severity === 'error') ?? reports[0];
  const { storage, lun, check, action, action_msg } = worst;
  const isOfSan = !!lun || check === 'paths';
  return {
    key,
    reports,
    storage,
    state: worst.severity === 'error' ? 'failed' : 'warning',
    title: reasonText(worst.summary, worst.summary_msg),
    detail: isStoppedDrain(worst)
      ? t('stillClosed')
      : action && !ADVICE_FOR_TERMINALS.test(action_msg?.code ?? '') && !remedyOf(worst)
        ? sentences(capitalized(reasonText(action, action_msg)))
        : undefined,
    since: worst.since,
    action: actionOf(worst),
    places: isOfSan ? ['/san'] : storage ? [] : [worst.code.startsWith('HA_') ? '/ha' : '/cluster'],
  };
}

function effectOnGuests({ troubled }: Storage): string {
  if (!troubled.some((row) => row.affects)) return '';
  const guests = unique(troubled.flatMap((row) => row.affects?.map(guestLabel) ?? []));
  return guests.length > 0 ? storagesText('affects', { guests: few(guests) }) : storagesText('affectsNobody');
}

function tellCondition(storage: Storage) {
  const { id, condition, troubled, working } = storage;
  const isPartial = working.some((row) => !troubled.includes(row));
  const name = isPartial ? storagesText('onNodes', { id, nodes: nodesOf(troubled) }) : id;
  const problem =
    condition.state === 'warning'
      ? 'isDegraded'
      : troubled[0]?.state === 'unresponsive'
        ? 'isSilent'
        : 'isUnusable';
  return {
    title: storagesText(problem, { name }),
    detail: sentences(condition.why ?? condition.label, effectOnGuests(storage)),
    since: condition.since,
  };
}

function tellSpace({ id, usage, isShared, rows }: Storage, advice?: string) {
  if (!usage) return undefined;
  const { node, used, total, avail = total - used } = usage;
  const name = isShared || rows.length === 1 ? id : storagesText('onNodes', { id, nodes: node });
  return {
    title: storagesText('isFull', { id: name, percent: percent(avail > 0 ? used / total : 1) }),
    detail: sentences(
      `${storagesText('used', { space: sizeOf(used, total) })}, ${word('free', { size: size(avail) })}`,
      advice,
    ),
  };
}

/** Its rows have its problems, also for users who may not read the whole list. */
export function troublesOfStorage(storage: Storage): Trouble[] {
  const { id, attention } = storage;
  const found = grouped(storage.problems, ({ code, member, lun, node }) => [
    id,
    FAILURES.includes(code) || code,
    member,
    OF_CONTENT.includes(code) ? lun : lun && node,
  ]).map((group) => {
    const trouble = { ...troubleOf(group), storage: id };
    const [{ code, lun, member, summary_msg }] = group[1];
    if (code === 'DEAD_HOLDER' && summary_msg)
      return { ...trouble, title: t('holds', { node: member, id, n: Number(summary_msg.values.count) }) };
    if (FAILURES.includes(code)) return { ...trouble, ...tellCondition(storage) };
    if (code === 'STORAGE_FULL') return { ...trouble, ...tellSpace(storage, trouble.detail) };
    return {
      ...trouble,
      title: `${id}: ${trouble.title}`,
      detail: sentences(trouble.detail, lun && effectOnGuests(storage)),
    };
  });
  if (!attention || found.some(({ state }) => state === attention)) return found;
  // The fence is the problem, and the node reports it.
  if (storage.troubled.length > 0 && storage.troubled.every(({ fenced }) => fenced)) return found;
  // Nodes that see different data report no problem.
  return [
    {
      key: id,
      storage: id,
      state: attention,
      places: [],
      reports: [],
      action: seeWhy(`${storageAddress(id)}/nodes`),
      ...tellCondition(storage),
    },
    ...found,
  ];
}

function troubleOfCluster(group: [string, Reports]): Trouble {
  const trouble = troubleOf(group);
  const [{ code, node, lun, member, object }, ...others] = group[1];
  if (code === 'NODE_OFFLINE')
    return { ...trouble, state: 'failed', title: word('nodeIsOffline', { node: member }) };
  if (lun && others.length > 0)
    return {
      ...trouble,
      title: t('lunsOn', { node, n: group[1].length }),
      action: { label: t('showPaths'), to: '/san' },
    };
  if (lun) return { ...trouble, title: `${node}, LUN ${lun}: ${trouble.title}` };
  return {
    ...trouble,
    title: (member ?? object) ? capitalized(trouble.title) : `${nodesOf(group[1])}: ${trouble.title}`,
  };
}

/** An alarm outlasts its problem by a round, and the node that raised it may be gone. */
const troubleOfAlarm = (alarm: Alarm): Trouble => ({
  key: alarm.id,
  storage: alarm.storage,
  state: alarm.severity === 'error' ? 'failed' : 'warning',
  title: t('alarm', { summary: reasonText(alarm.summary, alarm.summary_msg) }),
  detail: t('alarmEnds', { nodes: few(alarm.nodes) }),
  since: alarm.since,
  places: [],
  reports: [],
  alarms: [alarm],
});

export const worstFirst = (troubles: Trouble[]) =>
  [...troubles].sort((a, b) => Number(b.state === 'failed') - Number(a.state === 'failed'));

/** A busy node misses the short deadline of the list, which then has its previous answer. */
const isMerelySlow = ({ summary_msg, member }: Problem, storages: Storage[]) =>
  summary_msg?.code === 'NODE_LATE' &&
  storages.some(({ rows }) => rows.some(({ node, node_reason }) => node === member && !node_reason));

/** Other checks name a storage, too, but its status does not have their problems. */
const isInRows = ({ storage, check }: Problem) => !!storage && check === 'storages';

export function listTroubles(storages: Storage[], problems: Problem[], alarms: Alarm[]): Trouble[] {
  const ofStorages = storages.flatMap(troublesOfStorage);
  const others: Problem[] = [];
  for (const problem of problems.filter((one) => !isInRows(one) && !isMerelySlow(one, storages))) {
    const effect =
      problem.lun &&
      ofStorages.find(({ reports }) =>
        reports.some(({ lun, node }) => lun === problem.lun && node === problem.node),
      );
    if (effect) effect.reports.push(problem);
    else others.push(problem);
  }
  const all = [
    ...grouped(others, ({ code, lun, node, object, member, storage, alarm }) => [
      code,
      lun ? node : (member ?? object),
      storage && alarm,
    ]).map(troubleOfCluster),
    ...ofStorages,
  ].map((trouble) => ({
    ...trouble,
    alarms: alarms.filter(({ id }) => trouble.reports.some(({ alarm }) => alarm === id)),
  }));
  return [
    ...all,
    ...alarms.filter((alarm) => !all.some((trouble) => trouble.alarms.includes(alarm))).map(troubleOfAlarm),
  ];
}

const subjectsOf = ({ object, storage, lun, member }: Problem) => [object, storage, lun, member];

/** The doctor repeats the live list, which is newer. Whatever can raise an alarm is left to that list. */
function isRepeated({ alarm, code, object }: Problem, troubles: Trouble[]): boolean {
  if (alarm || ['ALARM_OPEN', 'TARGET_FAILED', 'GUEST_STORAGE_OFF'].includes(code)) return true;
  const isConsequence = ['NODE_UNREACHABLE', 'HEALTH_UNKNOWN', 'IDENTITY_DIFFERS'].includes(code);
  return troubles.some(({ key, state, storage, reports }) => {
    const isAbout = (report: Problem) => !object || [storage, ...subjectsOf(report)].includes(object);
    if (isConsequence && object && state === 'failed') return storage === object || reports.some(isAbout);
    return (
      (key.startsWith(`${code}/`) && reports.length === 0) ||
      reports.some((report) => report.code === code && isAbout(report))
    );
  });
}

const storageOf = ({ storage, check, object }: Problem) =>
  storage ?? (['storage', 'identity'].includes(check) ? object : undefined);

const isUnchecked = ({ code, object }: Problem) =>
  !!object && ['CHECK_FAILED', 'HEALTH_UNKNOWN'].includes(code);

/** The check has failed because its node, or that node's cluster directory, does not answer. */
function isExplained({ code, node, object }: Problem, findings: Problem[]): boolean {
  const has = (cause: string) => findings.some((one) => one.code === cause && one.node === node);
  if (code === 'IDENTITY_DIFFERS') return has('NODE_UNREACHABLE');
  return code === 'CHECK_FAILED' && !object && has('CLUSTER_DIRECTORY_READ_ONLY');
}

/** The live list only says that a storage's health check has failed. The doctor tells what it has found. */
export function withFinding(trouble: Trouble, findings: Problem[]): Trouble {
  const vague = trouble.reports.find(({ summary_msg }) => summary_msg?.code === 'HEALTH_CHECK_FAILED');
  const finding = findings.find(
    (one) => isProblem(one) && one.code === vague?.code && storageOf(one) === trouble.storage,
  );
  if (!finding) return trouble;
  const { title, detail } = troubleOf([trouble.key, [finding]]);
  return {
    ...trouble,
    title: `${trouble.storage}: ${title}`,
    detail,
    reports: [...trouble.reports, finding],
  };
}

/** What only the doctor finds. */
export const troublesOfDoctor = (findings: Problem[], known: Trouble[]): Trouble[] =>
  grouped(
    findings.filter(
      (finding) => isProblem(finding) && !isRepeated(finding, known) && !isExplained(finding, findings),
    ),
    (finding) => ['doctor', finding.code, finding.object, isUnchecked(finding) || finding.summary],
  ).map((group) => {
    const trouble = troubleOf(group);
    const [finding] = group[1];
    const nodes = nodesOf(group[1]);
    const subject = finding.object ?? nodes;
    return {
      ...trouble,
      title: trouble.title.includes(subject) ? capitalized(trouble.title) : `${subject}: ${trouble.title}`,
      ...(finding.code === 'ARRAY_FENCE_WEAK' && {
        title: t('weakArray'),
        detail: t('weakArrayHelp'),
        since: undefined,
        action: seeWhy(path`/san/${subject}`),
      }),
      ...(isUnchecked(finding) && {
        title: t('unchecked', {
          name: nodes && nodes !== subject ? storagesText('onNodes', { id: subject, nodes }) : subject,
        }),
        detail: sentences(trouble.title, trouble.detail),
      }),
      storage: storageOf(finding),
      places: unique([...trouble.places, '/cluster']),
    };
  });

/** Guests have volumes on a storage that is disabled on their node. */
export function troublesOfDisabled({ id, rows, isDisabled }: Storage, guests: StorageGuests = []): Trouble[] {
  const cutOff = guests.filter(
    (guest) => isDisabled || rows.some(({ node, state }) => node === guest.node && state === 'disabled'),
  );
  if (cutOff.length === 0) return [];
  const name = isDisabled ? id : storagesText('onNodes', { id, nodes: nodesOf(cutOff) });
  return [
    {
      key: `${id}/disabled`,
      storage: id,
      state: 'warning',
      title: t('disabledInUse', { name }),
      detail: sentences(storagesText('affects', { guests: few(cutOff.map(guestLabel)) })),
      action: { label: word('edit'), to: `${storageAddress(id)}/settings` },
      places: [],
      reports: [],
    },
  ];
}
