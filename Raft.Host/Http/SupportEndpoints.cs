using Akka.Actor;
using Akka.Configuration;
using Akka.Configuration.Hocon;
using Raft.Actors.Protocol;
using Raft.Host.Access;
using Raft.Host.Hosting;
using LogLevel = Akka.Event.LogLevel;

namespace Raft.Host.Http;

/// <summary>Aids to understand this process: its log and its settings, at <c>/log</c> and <c>/settings</c>.</summary>
internal sealed class SupportEndpoints(ActorSystem system)
{
    private static readonly string[] Secrets = ["password", "token", "secret", "connection-string"];

    public void Map(IEndpointRouteBuilder routes)
    {
        var needed = new RoleNeeded(Role.Operate, Role.Operate);
        routes.MapGet("/log", (RequestDelegate)ShowLogAsync).WithMetadata(needed);
        routes.MapPut("/log", (RequestDelegate)SetLevelAsync).WithMetadata(needed);
        routes.MapGet("/settings", (RequestDelegate)ShowSettingsAsync).WithMetadata(needed);
    }

    private static Task TextAsync(HttpContext context, IEnumerable<string> lines)
    {
        context.Response.ContentType = "text/plain; charset=utf-8";
        return context.Response.WriteAsync(string.Concat(lines.Select(static line => line + "\n")), context.RequestAborted);
    }

    /// <summary>All settings below a value, one a line, without those that are secret.</summary>
    private static IEnumerable<string> Lines(string path, HoconValue value) => !value.IsObject()
        ? [$"{path} = {(Secrets.Any(secret => path.Contains(secret, StringComparison.Ordinal)) ? "(hidden)" : InText(value))}"]
        : value.GetObject().Items.OrderBy(static item => item.Key, StringComparer.Ordinal)
            .SelectMany(item => Lines($"{path}.{item.Key}", item.Value));

    // Akka's parser writes no objects within lists, and what it makes of an empty list is of no kind.
    private static string InText(HoconValue value) =>
        value.IsObject() ? $"{{ {string.Join(", ", value.GetObject().Items.SelectMany(
            static item => Lines(item.Key, item.Value)))} }}"
        : value.IsArray() ? $"[{string.Join(", ", value.GetArray().Select(InText))}]"
        : value.IsString() ? value.ToString()
        : "[]";

    private Task ShowLogAsync(HttpContext context) => TextAsync(context, LogTail.Of(system).Lines);

    private async Task SetLevelAsync(HttpContext context)
    {
        var target = context.Features.GetRequired<RequestTargetFeature>().Target;
        target.Allow("level");
        var level = target.Parameter("level") switch
        {
            "debug" => LogLevel.DebugLevel,
            "info" => LogLevel.InfoLevel,
            "warning" => LogLevel.WarningLevel,
            "error" => LogLevel.ErrorLevel,
            var other => throw new RequestRefusedException(
                StatusCodes.Status400BadRequest,
                $"level '{RequestTarget.Shortened(other ?? string.Empty)}' is unknown; use debug, info, warning or error"),
        };
        system.EventStream.SetLogLevel(level);
        await JsonAnswer.WriteAsync(context, StatusCodes.Status200OK, new { Outcome = JsonAnswer.Text(Outcome.Done) });
    }

    private Task ShowSettingsAsync(HttpContext context)
    {
        Config config = system.Settings.Config;
        return TextAsync(
            context, ((string[])["host", "raft", "akka.remote"]).SelectMany(section => Lines(section, config.GetValue(section))));
    }
}
