// Joins namesrv and controller, which don't include each other.
#pragma once

#include <memory>

#include "controller/controller_service.h"
#include "namesrv/embedded_controller.h"

namespace rmq::apps {

class ControllerInNamesrv final : public namesrv::EmbeddedController {
 public:
  void AddKeys(config::ConfigSchema& schema) override {
    controller::AddControllerKeys(schema, config_);
  }
  Result<void> CheckKeys() override {
    RMQ_TRY(controller::PeersOf(config_));
    return {};
  }
  Result<void> Start(Context& ctx, runtime::Runtime& runtime, config::Settings& settings,
                     const config::PortConfig& port, std::string_view home) override {
    RMQ_TRY(service_,
            controller::ControllerService::Start(ctx, runtime, {settings, port, config_, home}));
    return {};
  }
  void Measure(metrics::Page& page) override {
    if (service_ != nullptr) service_->MeasureOwn(page);
  }
  void Close(Context& ctx) override {
    if (service_ != nullptr) service_->Close(ctx);
    service_.reset();
  }

 private:
  controller::ControllerConfig config_;
  std::unique_ptr<controller::ControllerService> service_;
};

}  // namespace rmq::apps
