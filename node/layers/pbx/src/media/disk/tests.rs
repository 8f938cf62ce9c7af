use std::slice::from_ref;

use fipple_base::testing::TestDirectory;

use super::compat::migration::Step;
use super::*;
use crate::media::tests::sound;

fn open(directory: &TestDirectory, is_upgraded: bool) -> SoundDisk {
    let mut store = SoundDisk::open(directory.host().disk).unwrap();
    if is_upgraded {
        store.upgrade();
    }
    store
}

fn wav(seed: u8, length: usize) -> Vec<u8> {
    [b"RIFF".as_slice(), &vec![seed; length]].concat()
}

fn keep(store: &SoundDisk, bytes: &[u8]) -> SoundId {
    assert!(store.put_whole(&sound(bytes), bytes, 7_000).unwrap());
    sound(bytes)
}

fn read(store: &SoundDisk, sound: &SoundId) -> Vec<u8> {
    let pieces = (0..).map_while(|number| store.piece(sound, number).unwrap());
    pieces.flat_map(|(bytes, _)| bytes).collect()
}

fn file_of(sound: &SoundId) -> String {
    format!("audio/account.a/{}/{}.wav", sound.hash.get(..2).unwrap(), sound.hash)
}

/// Changes a bit of the audio in a file.
fn damage(directory: &TestDirectory, name: &str) {
    let disk = directory.host().disk;
    let mut file = disk.read(name).unwrap().unwrap();
    while let Some(at) = file.windows(4).position(|part| part == b"RIFF") {
        file[at] ^= 1;
    }
    disk.replace(name, &file).unwrap();
}

#[test]
fn a_recording_is_kept_once_it_is_complete_and_matches_its_hash() {
    for is_upgraded in [false, true] {
        let directory = TestDirectory::new(&format!("audio-kept-{is_upgraded}"));
        let store = open(&directory, is_upgraded);
        let bytes = wav(1, PIECE_BYTES);
        let (first, last) = bytes.split_at(PIECE_BYTES);
        let (kept, other) = (sound(&bytes), sound(b"other"));
        // Two nodes send it at once.
        for _ in 0..2 {
            assert!(store.put(&kept, 0, first, None, 7_000).unwrap());
        }
        assert_eq!(store.piece(&kept, 0).unwrap(), None, "the rest is missing");
        for _ in 0..2 {
            assert!(store.put(&kept, 1, last, Some(bytes.len() as u64), 7_000).unwrap());
        }
        assert_eq!(read(&store, &kept), bytes);
        assert_eq!(store.disk.read(&file_of(&kept)).unwrap(), is_upgraded.then_some(bytes));
        assert_eq!(store.is_legacy(), !is_upgraded);
        assert!(!store.put_whole(&other, b"no other", 7_000).unwrap());
        assert_eq!(store.lacking(&[kept.clone(), other.clone()]).unwrap(), [other]);
        assert_eq!(store.page("", 10).unwrap(), [(kept.clone(), 7_000)]);
        store.remove(&kept).unwrap();
        assert_eq!(store.piece(&kept, 0).unwrap(), None);
        assert_eq!(store.disk.info("audio/account.a").unwrap(), None);
    }
}

#[test]
fn pages_list_both_stores_in_order_whatever_the_databases_are_called() {
    let directory = TestDirectory::new("audio-pages");
    let (mut store, mut expected) = (open(&directory, false), Vec::new());
    for seed in [1, 2, 2, 3, 4] {
        for database in ["account.a", "account.a-b", "account.A", "../up", ".damaged"] {
            let bytes = wav(seed, 10);
            let sound = SoundId { database: database.to_owned(), ..sound(&bytes) };
            assert!(store.put_whole(&sound, &bytes, 7_000).unwrap());
            expected.push(sound.key());
        }
        if seed == 2 {
            store.upgrade();
        }
    }
    expected.sort();
    expected.dedup();
    assert_eq!(store.disk.info("up").unwrap(), None);
    store.disk.replace("audio/notes.txt", b"").unwrap();
    store.disk.replace(&format!("{}.bak", file_of(&sound(&wav(3, 10)))), b"").unwrap();
    let mut listed: Vec<String> = Vec::new();
    for _ in 0..10 {
        let page = store.page(listed.last().map_or("", String::as_str), 3).unwrap();
        listed.extend(page.iter().map(|(sound, _)| sound.key()));
    }
    assert_eq!(listed, expected);
}

#[test]
fn a_damaged_recording_counts_as_missing_from_its_first_read_until_it_is_replaced() {
    for is_upgraded in [false, true] {
        let directory = TestDirectory::new(&format!("audio-changed-{is_upgraded}"));
        let bytes = wav(1, 100);
        let kept = keep(&open(&directory, is_upgraded), &bytes);
        damage(
            &directory,
            &if is_upgraded { file_of(&kept) } else { sounds_redb::FILE.to_owned() },
        );
        // It recognizes an upgraded directory by itself.
        let store = open(&directory, false);
        assert_eq!(store.lacking(from_ref(&kept)).unwrap(), []);
        assert_eq!(store.piece(&kept, 0).unwrap(), None);
        assert_eq!(store.lacking(from_ref(&kept)).unwrap(), from_ref(&kept));
        assert_eq!(store.damaged().unwrap().len(), usize::from(is_upgraded));
        assert_eq!(read(&store, &keep(&store, &bytes)), bytes);
        assert_eq!(store.damaged().unwrap(), []);
    }
}

#[test]
fn only_a_damaged_database_is_set_aside() {
    let directory = TestDirectory::new("audio-damaged");
    let (disk, store) = (directory.host().disk, open(&directory, false));
    let aside = || disk.read("sounds.redb.damaged").unwrap();
    keep(&store, b"audio");
    assert!(open(&directory, false).page("", 1).is_err(), "it is in use");
    assert_eq!(aside(), None);
    drop(store);
    let whole = disk.read(sounds_redb::FILE).unwrap().unwrap();
    for damaged in [&vec![7; 9_000], &whole[..whole.len() / 2].to_vec()] {
        disk.replace(sounds_redb::FILE, damaged).unwrap();
        assert_eq!(open(&directory, false).page("", 1).unwrap(), []);
        assert_eq!(aside().as_ref(), Some(damaged));
    }
}

#[test]
fn a_transfer_is_removed_after_a_round_without_pieces() {
    let directory = TestDirectory::new("audio-abandoned");
    let store = open(&directory, true);
    store.put(&sound(b"whole"), 0, b"who", None, 7_000).unwrap();
    for left in [1, 0] {
        store.remove_abandoned().unwrap();
        assert_eq!(store.disk.list(files::INCOMING).unwrap().len(), left);
    }
}

#[test]
fn a_transfer_survives_the_upgrade() {
    let directory = TestDirectory::new("audio-straddling");
    let (mut store, bytes) = (open(&directory, false), wav(1, PIECE_BYTES));
    let (kept, (first, last)) = (sound(&bytes), bytes.split_at(PIECE_BYTES));
    store.put(&kept, 0, first, None, 7_000).unwrap();
    store.upgrade();
    assert!(store.put(&kept, 1, last, Some(bytes.len() as u64), 7_000).unwrap());
    while store.migrate().unwrap() != Step::Done {}
    assert!(!store.is_legacy());
    assert_eq!(read(&store, &kept), bytes);
    assert_eq!(store.page("", 10).unwrap(), [(kept, 7_000)]);
}

#[test]
fn the_migration_keeps_what_is_left_of_a_damaged_recording() {
    let directory = TestDirectory::new("audio-salvaged");
    let [damaged, intact] =
        [b"RIFF 1", b"II*\0 2"].map(|bytes| keep(&open(&directory, false), bytes));
    damage(&directory, sounds_redb::FILE);
    let store = open(&directory, true);
    while store.migrate().unwrap() != Step::Done {}
    assert_eq!(store.damaged().unwrap(), [(damaged, 7_000)]);
    assert!(store.disk.info(&file_of(&intact).replace(".wav", ".tiff")).unwrap().is_some());
}

#[test]
fn reclaiming_space_harms_no_other_recording() {
    let directory = TestDirectory::new("audio-reclaimed");
    let store = open(&directory, false);
    let lengths = [10, 3_000, 9_000, 70_000, PIECE_BYTES - 4, PIECE_BYTES, 2 * PIECE_BYTES + 5_000];
    let all = (1..=28).zip(lengths.into_iter().cycle());
    let mut left: Vec<_> = all.map(|(seed, length)| keep(&store, &wav(seed, length))).collect();
    while let Some(removed) = left.pop() {
        store.legacy.reclaim(&[removed]).unwrap();
        assert!(left.iter().all(|sound| store.piece(sound, 0).unwrap().is_some()));
    }
}
