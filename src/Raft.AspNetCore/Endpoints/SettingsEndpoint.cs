using Akka.Actor;
using Akka.Configuration.Hocon;
using Raft.AspNetCore.Requests;
using Raft.Messages;

namespace Raft.AspNetCore.Endpoints;

/// <summary>Serves selected sections of an actor system's configuration at <c>/settings</c>.</summary>
internal static class SettingsEndpoint
{
    private static readonly string[] Secrets = ["password", "token", "secret", "connection-string", "encryption-key"];

    public static void Map(IEndpointRouteBuilder routes, Func<HttpContext, ActorSystem> resolve, params string[] sections) =>
        routes.WithRequiredRole(Role.Operate, Role.Operate).MapGet("/settings", context =>
        {
            var config = resolve(context).Settings.Config;
            return WriteLinesAsync(
                context, sections.Where(config.HasPath).SelectMany(section => Lines(section, config.GetValue(section))));
        });

    public static Task WriteLinesAsync(HttpContext context, IEnumerable<string> lines)
    {
        context.Response.ContentType = "text/plain; charset=utf-8";
        context.Response.Headers.CacheControl = "no-store";
        return context.Response.WriteAsync(string.Concat(lines.Select(static line => line + "\n")), context.RequestAborted);
    }

    /// <summary>Formats all settings under a path, one per line, with secrets hidden.</summary>
    private static IEnumerable<string> Lines(string path, HoconValue value)
    {
        if (!value.IsObject())
        {
            var isSecret = Secrets.Any(secret => path.Contains(secret, StringComparison.Ordinal));
            return [$"{path} = {(isSecret ? "(hidden)" : FormatValue(value))}"];
        }

        return value.GetObject().Items.OrderBy(static item => item.Key, StringComparer.Ordinal)
            .SelectMany(item => Lines($"{path}.{item.Key}", item.Value));
    }

    // Akka's HOCON types cannot print objects inside lists, and an empty list is neither an object, an array nor a string.
    private static string FormatValue(HoconValue value)
    {
        if (value.IsObject())
        {
            return $"{{ {string.Join(", ", value.GetObject().Items.SelectMany(static item => Lines(item.Key, item.Value)))} }}";
        }

        if (value.IsArray())
        {
            return $"[{string.Join(", ", value.GetArray().Select(FormatValue))}]";
        }

        if (value.IsString())
        {
            return value.ToString();
        }

        return "[]";
    }
}
