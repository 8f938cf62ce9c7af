//! Tests of what accounts may write on a nearly full disk.

use std::io;

use fipple_cluster::net::{BoxStorage, Disk, FileInfo, Room};
use serde_json::{Value, json};

use super::tests::{by, fields, kind, lab_on, rejection};
use super::*;

struct NearlyFull(Arc<dyn Disk>);

impl Disk for NearlyFull {
    fn read(&self, name: &str) -> io::Result<Option<Vec<u8>>> {
        self.0.read(name)
    }

    fn replace(&self, name: &str, bytes: &[u8]) -> io::Result<()> {
        self.0.replace(name, bytes)
    }

    fn rename(&self, name: &str, new_name: &str) -> io::Result<()> {
        self.0.rename(name, new_name)
    }

    fn open_storage(&self, name: &str) -> io::Result<BoxStorage> {
        self.0.open_storage(name)
    }

    fn info(&self, name: &str) -> io::Result<Option<FileInfo>> {
        self.0.info(name)
    }

    fn room(&self) -> Option<Room> {
        Some(Room { free_bytes: 1 << 20, total_bytes: 1 << 30 })
    }
}

#[tokio::test]
async fn on_a_nearly_full_disk_a_tenant_can_make_only_small_changes() {
    let lab = lab_on("reserve", |host| Host { disk: Arc::new(NearlyFull(host.disk)), ..host });
    let account = lab.account(None, "Office").await;
    let (_, token) = lab.user(&account, "ada", "admin").await;
    let (tenant, operator) = (by(lab.authenticate(&token).await.unwrap()), by(Caller::Operator));
    let (kind, desk) = (kind("devices"), json!({ "name": "Desk" }));

    let refused = lab.create(&tenant, &Rights::All, &account, kind, None, fields(desk.clone()));
    assert_eq!(rejection(refused.await), Rejection::DiskNearlyFull);
    let device = lab.make(&account, "devices", desk).await.unwrap();

    let place = Place { account: &account, kind, id: device["id"].as_str().unwrap() };
    let patch = async |data: Value| {
        lab.change(&tenant, &Rights::All, place, Edit::Patch, fields(data), None).await
    };
    patch(json!({ "enabled": false })).await.unwrap();
    let refused = patch(json!({ "remarks": "x".repeat(2_000) })).await;
    assert_eq!(rejection(refused), Rejection::DiskNearlyFull);

    let file = Attachment { content_type: "image/png".into(), data: "AAAA".into() };
    assert_eq!(lab.count_file(&tenant, &file), Err(Rejection::DiskNearlyFull));
    assert_eq!(lab.count_file(&operator, &file), Ok(()));
}
