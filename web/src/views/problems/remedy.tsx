// The button that follows a problem's advice. It opens the dialog that the object's own page has for that.
import { type Cluster, type Need, path, request, useApi, useCluster, useObstacle } from '../../api';
import type { Problem } from '../../api/types';
import { word } from '../../i18n/words';
import { ActionButton } from '../../parts/actions';
import { openDialog } from '../../parts/dialog-host';
import { formAction, type FormSpec } from '../../parts/manage';
import { storageOf } from '../guests/disks';
import { resumeForm } from '../guests/guests';
import { armForm } from '../ha/forms';
import { maintenanceForm } from '../ha/nodes';
import { testForm } from '../ha/power';
import { CONSOLE } from '../ha/queries';
import { fenceForm, forcedUnfenceForm } from '../node/fencing';
import { startLocksForm } from '../san/groups';
import { guardForm } from '../san/guard';
import { allow } from '../san/lun-actions';
import { MODIFY } from '../san/queries';
import { t as sanText } from '../san/texts';
import { activateForm } from '../storage/activation';
import { t as dialogText } from '../storages/dialog-texts';
import { Management } from '../storages/management';
import type { RemedyName } from './advice';
import { t } from './texts';

/** The objects that the advice names. */
type Objects = Record<'node' | 'storage' | 'vgname' | 'volume' | 'wwid', string>;

interface Remedy {
  need: Need;
  label: string;
  run: () => void;
}

const byForm = (need: Need, form: FormSpec): Remedy => ({
  need,
  ...formAction(undefined, form, form.verb),
});

const REMEDIES: Record<RemedyName, (objects: Objects, cluster: Cluster) => Remedy> = {
  acknowledgeArray: ({ wwid }) =>
    byForm(MODIFY, {
      title: t('acknowledge'),
      intro: t('weakArrayAccepted'),
      command: ['lun-test', 'acknowledge', wwid],
      run: () => request('POST', path`/cluster/lun-tests/${wwid}/acknowledge`),
    }),
  activate: ({ volume, node }) =>
    byForm(
      { privilege: 'Datastore.Allocate', path: `/storage/${storageOf(volume)}`, node },
      activateForm(volume, node),
    ),
  allowLun: ({ wwid }) =>
    byForm(MODIFY, {
      title: sanText('allow'),
      intro: wwid,
      command: ['lun', 'allow', wwid],
      run: () => allow(wwid),
    }),
  armHa: () => byForm(CONSOLE, armForm()),
  endMaintenance: ({ node }) => byForm(CONSOLE, maintenanceForm(node, true)),
  fence: ({ node }, { nodes }) =>
    byForm(
      MODIFY,
      fenceForm(
        'fence',
        node,
        nodes.some(({ name, online }) => name === node && online),
      ),
    ),
  forceUnfence: ({ node }) => byForm(MODIFY, forcedUnfenceForm(node)),
  guardLvm: ({ wwid }, { nodes }) => byForm(MODIFY, guardForm(wwid, nodes)),
  manage: ({ storage }) => ({
    need: { privilege: 'Datastore.Allocate', path: '/storage' },
    label: `${dialogText('manageNamed', { id: storage })}…`,
    run: () => openDialog((onClose) => <Management id={storage} onClose={onClose} />),
  }),
  resume: ({ node }) => byForm({ ...MODIFY, node }, resumeForm({ node })),
  startLocks: ({ vgname }) => byForm(MODIFY, startLocksForm(vgname)),
  testFenceDevice: ({ node }) => byForm(MODIFY, testForm(node)),
  unfence: ({ node }) => byForm(MODIFY, fenceForm('unfence', node, true)),
};

export function RemedyButton({ name, problem }: { name: RemedyName; problem: Problem }) {
  const { node = '', storage = '', volume = '', object = '', lun: wwid = object, action_msg } = problem;
  const needsGroup = name === 'startLocks';
  const definition = useApi<{ vgname?: string }>(
    needsGroup ? path`/storage/${storage || object}` : undefined,
  );
  const vgname = definition.data?.vgname ?? '';
  const objects = { node, storage, vgname, volume, wwid, ...action_msg?.values };
  const { need, label, run } = REMEDIES[name](objects, useCluster());
  const unknownGroup = needsGroup && !vgname ? (definition.error?.message ?? word('loading')) : undefined;
  return (
    <ActionButton variant="secondary" size="sm" obstacle={useObstacle()(need) ?? unknownGroup} onClick={run}>
      {label}
    </ActionButton>
  );
}
