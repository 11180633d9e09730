using Akka.Actor;
using Raft.AspNetCore.Contracts;
using Raft.AspNetCore.Endpoints;
using Raft.AspNetCore.Requests;
using Raft.Host.Telemetry;
using Raft.Messages;
using LogLevel = Akka.Event.LogLevel;

namespace Raft.Host.Http;

/// <summary>
/// The diagnostic endpoint <c>/log</c>, which returns the process's recent log lines and sets its log level.
/// </summary>
internal sealed class SupportEndpoints(ActorSystem system)
{
    public void Map(IEndpointRouteBuilder routes)
    {
        var needed = new RequiredRole(Role.Operate, Role.Operate);
        routes.MapGet("/log", (RequestDelegate)ShowLogAsync).WithMetadata(needed);
        routes.MapPut("/log", (RequestDelegate)SetLevelAsync).WithMetadata(needed);
    }

    private Task ShowLogAsync(HttpContext context) =>
        SettingsEndpoint.WriteLinesAsync(context, context.RequestServices.GetRequiredService<LogTail>().Lines);

    private async Task SetLevelAsync(HttpContext context)
    {
        var target = context.Features.GetRequired<RequestTargetFeature>().Target;
        target.AllowOnly("level");
        var level = target.Parameter("level") switch
        {
            "debug" => LogLevel.DebugLevel,
            "info" => LogLevel.InfoLevel,
            "warning" => LogLevel.WarningLevel,
            "error" => LogLevel.ErrorLevel,
            var other => throw new RequestRefusedException(
                StatusCodes.Status400BadRequest,
                $"level '{RequestTarget.Truncate(other ?? string.Empty)}' is unknown; use debug, info, warning or error"),
        };
        system.EventStream.SetLogLevel(level);
        await JsonResponse.WriteAsync(context, StatusCodes.Status200OK, new DoneResult());
    }
}
