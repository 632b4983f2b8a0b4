import { Link } from 'wouter';
import { path } from '../../api';
import { tellContent } from './sentences';
import type { Lun } from './types';

export const UsedBy = ({ lun }: { lun: Lun }) =>
  lun.storages?.length ? (
    <span className="ways">
      {lun.storages.map((id) => (
        <Link key={id} href={path`/storage/${id}`}>
          {id}
        </Link>
      ))}
    </span>
  ) : (
    <span className="dim">{tellContent(lun)}</span>
  );
