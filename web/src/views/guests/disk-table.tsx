import { Link } from 'wouter';
import { path, useApiEach } from '../../api';
import type { Volume } from '../../api/types';
import { size } from '../../i18n/format';
import { word } from '../../i18n/words';
import { ItemList } from '../../parts/manage';
import { Named, StateText } from '../../parts/state';
import { t as storageText } from '../storage/texts';
import { storageAddress } from '../storages/names';
import { t as topText } from '../top/texts';
import { useDiskActions } from './disk-forms';
import { disksOf, storageOf, volumePage } from './disks';
import type { Guest } from './queries';
import { t } from './texts';

/** The volumes on the guest's storages. A storage that the user may not list contributes none. */
function useVolumes({ node, volumes }: Guest) {
  const storages = [...new Set(volumes.map(storageOf))];
  return useApiEach<Volume[]>(
    storages.map((storage) => path`/nodes/${node}/storage/${storage}/content`),
  ).flatMap(({ data = [] }) => data);
}

const bytes = (value?: number) => (value === undefined ? '–' : size(value));

export function DiskTable({ guest }: { guest: Guest }) {
  const volumes = useVolumes(guest);
  const { buttons, actions } = useDiskActions(guest);
  const rows = disksOf(guest).map((disk) => {
    const listed = volumes.find(({ volid }) => volid === disk.volume);
    return { ...disk, size: listed?.size ?? disk.size, used: listed?.space?.used ?? listed?.used };
  });
  return (
    <ItemList
      title={t('disks')}
      query={{ data: rows, error: null }}
      rowKey={({ key, volume, path: file }) => `${key} ${volume ?? file ?? ''}`}
      rowName={({ key }) => key}
      buttons={buttons}
      actions={actions}
      columns={[
        {
          title: topText('disk'),
          width: 16,
          cell: ({ key, format, 'io-status': status }) => (
            <Named name={key} what={status ? <StateText state="failed">{t(status)}</StateText> : format} />
          ),
        },
        {
          title: word('volume'),
          wideOnly: true,
          cell: ({ volume, path: file }) =>
            volume ? <Link href={volumePage(volume, guest.node)}>{volume}</Link> : file,
        },
        {
          title: word('storage'),
          width: 16,
          cell: ({ volume }) =>
            volume ? (
              <Link href={storageAddress(storageOf(volume), guest.node)}>{storageOf(volume)}</Link>
            ) : (
              '–'
            ),
        },
        { title: word('size'), width: 12, isNumber: true, cell: (row) => bytes(row.size) },
        { title: storageText('reallyUsed'), width: 12, isNumber: true, cell: ({ used }) => bytes(used) },
      ]}
    />
  );
}
