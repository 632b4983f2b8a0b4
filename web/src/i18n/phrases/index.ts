// The daemon's sentences that have no code: English, German, Chinese, Ukrainian. tests/system/api/test_codes.py
// finds each one in the C sources, except those that are assembled from parts.
import access from './access.json';
import assembled from './assembled.json';
import cluster from './cluster.json';
import doctor from './doctor.json';
import files from './files.json';
import guests from './guests.json';
import lvm from './lvm.json';
import moves from './moves.json';
import san from './san.json';
import separation from './separation.json';
import volumes from './volumes.json';

export const phrases = [
  access,
  assembled,
  cluster,
  doctor,
  files,
  guests,
  lvm,
  moves,
  san,
  separation,
  volumes,
].flat();
