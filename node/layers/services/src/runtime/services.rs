//! The running services, by type. A feature finds another one's here, so the runtime knows none.

use std::any::{Any, type_name};
use std::sync::Arc;

use fipple_base::Error;

/// What the features have provided. Cloning is cheap.
#[derive(Clone, Default)]
pub struct Services(Vec<Arc<dyn Any + Send + Sync>>);

impl Services {
    pub(crate) fn provide(&mut self, service: impl Any + Send + Sync) {
        self.0.push(Arc::new(service));
    }

    /// All of a type that several features provide, such as health checks.
    pub(crate) fn all<T: Any>(&self) -> impl Iterator<Item = &T> {
        self.0.iter().filter_map(|service| service.downcast_ref())
    }

    /// A service that only some builds or machines have.
    pub fn find<T: Any>(&self) -> Option<&T> {
        self.all().next()
    }

    /// A service that has to be there.
    ///
    /// # Errors
    /// If its feature is missing from the list in `start`, or comes too late in it.
    pub fn get<T: Any>(&self) -> Result<&T, Error> {
        self.find().ok_or_else(|| not_started(type_name::<T>()))
    }
}

fn not_started(service: &str) -> Error {
    let detail = "this node has not started that service. Please report this as a bug".to_owned();
    Error::Configuration { origin: service.to_owned(), detail }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_service_is_found_by_its_type() {
        let mut services = Services::default();
        services.provide(1_u8);
        services.provide("text");
        services.provide(2_u8);
        assert_eq!(services.get::<&str>().unwrap(), &"text");
        assert_eq!(services.all::<u8>().collect::<Vec<_>>(), [&1, &2]);
        assert!(services.get::<u16>().unwrap_err().to_string().starts_with("u16: "));
    }
}
