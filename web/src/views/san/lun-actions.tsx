import { useState } from 'react';
import { navigate } from 'wouter/use-browser-location';
import { finished, path, request, useChange, useObstacle } from '../../api';
import { list } from '../../i18n/format';
import { word } from '../../i18n/words';
import type { Action } from '../../parts/actions';
import { Dialog } from '../../parts/dialog';
import { ErrorNote } from '../../parts/feedback';
import { TextField } from '../../parts/field';
import { m } from '../../parts/manage/texts';
import { hasAlias, isFree, lunName, wwidEnd } from './model';
import { lunRoute, MODIFY } from './queries';
import { tellContent } from './sentences';
import { t } from './texts';
import type { Lun } from './types';

interface DialogProps {
  lun: Lun;
  onClose: () => void;
}

export const allow = (wwid: string, alias?: string) =>
  request('PUT', path`/cluster/multipath/${wwid}`, { alias });

/** Starts a resize or a removal, and shows its steps on the LUN's page. */
export async function startJob(method: 'PUT' | 'DELETE', wwid: string) {
  const startedOn = location.pathname;
  const upid = await request<string>(method, lunRoute(wwid));
  if (location.pathname === startedOn) navigate(path`/san/${wwid}?task=${upid}`);
}

export const useRescan = () => useChange(() => finished(request('POST', '/cluster/luns')));

function Rename({ lun, onClose }: DialogProps) {
  const [alias, setAlias] = useState(hasAlias(lun) ? lunName(lun) : '');
  const title = t('renameLun', { lun: lunName(lun) });
  return (
    <Dialog
      title={title}
      verb={title}
      obstacle={['', lunName(lun)].includes(alias) ? m('unchanged') : undefined}
      run={() => allow(lun.wwid, alias)}
      onClose={onClose}
      command={['pvesm', 'lun', 'allow', lun.wwid, '--alias', alias]}
    >
      <TextField
        name="alias"
        label={word('name')}
        help={t('nameHelp')}
        value={alias}
        onChange={setAlias}
        isRequired
      />
    </Dialog>
  );
}

function Remove({ lun, onClose }: DialogProps) {
  const title = word('removeNamed', { name: lunName(lun) });
  return (
    <Dialog
      title={title}
      verb={title}
      run={() => startJob('DELETE', lun.wwid)}
      onClose={onClose}
      danger
      typeToConfirm={lun.content === 'none' ? undefined : wwidEnd(lun)}
      command={['pvesm', 'lun', 'remove', lun.wwid]}
    >
      <p>{t('removeHelp')}</p>
      <p>
        WWID: <code>{lun.wwid}</code>
      </p>
      <p>
        {word('content')}: {tellContent(lun)}
      </p>
    </Dialog>
  );
}

/** The menu of a LUN. `feedback` has its dialogs and errors, and belongs outside of rows that come and go. */
export function useLunActions() {
  const obstacle = useObstacle()(MODIFY);
  const [open, setOpen] = useState<{ Form: typeof Rename; lun: Lun }>();
  const allowing = useChange((wwid: string) => allow(wwid));
  const resizing = useChange((wwid: string) => startJob('PUT', wwid));

  function actionsOf(lun: Lun): Action[] {
    const inUse = lun.storages?.length ? t('inUse', { storages: list(lun.storages) }) : undefined;
    const lacksMap = Object.values(lun.nodes).some((view) => view.state === 'nomap');
    return [
      ...(isFree(lun)
        ? [{ label: t('useThis'), obstacle, run: () => navigate(path`/storage/add/lun?wwid=${lun.wwid}`) }]
        : []),
      ...(lacksMap ? [{ label: t('allow'), obstacle, run: () => allowing.mutate(lun.wwid) }] : []),
      { label: t('resize'), obstacle, run: () => resizing.mutate(lun.wwid) },
      { label: t('rename'), obstacle, run: () => setOpen({ Form: Rename, lun }) },
      {
        label: t('remove'),
        obstacle: obstacle ?? inUse,
        isDanger: true,
        run: () => setOpen({ Form: Remove, lun }),
      },
    ];
  }
  const feedback = (
    <>
      <ErrorNote error={allowing.error ?? resizing.error} />
      {open && <open.Form lun={open.lun} onClose={() => setOpen(undefined)} />}
    </>
  );
  return { actionsOf, feedback };
}
