using System.Reflection;
using Akka.Configuration;
using Akka.Event;
using static Raft.HoconText;

namespace Raft.Hosting;

/// <summary>
/// A tool that runs the application's <c>Main</c> only to inspect its services. Such a process must not touch the configured
/// servers, ports or files, but its services still inject clients. So it gets a client-only runtime without a network.
/// </summary>
/// <param name="Name">The tool's name, for messages.</param>
internal sealed record DesignTimeTool(string Name)
{
    /// <summary>The tool that this process is; null in an application or a test.</summary>
    public static DesignTimeTool? Current { get; } = Of(Assembly.GetEntryAssembly()?.EntryPoint?.DeclaringType?.Namespace);

    /// <summary>
    /// Recognizes a tool by the namespace of the process's entry point. An application may have a tool's assembly name or inherit
    /// its environment variables, and WebApplicationFactory runs <c>Main</c> in the same way as the tools do.
    /// </summary>
    public static DesignTimeTool? Of(string? entryNamespace) => entryNamespace switch
    {
        "Microsoft.Extensions.ApiDescription.Tool" => new("the OpenAPI document generator"),
        "Microsoft.EntityFrameworkCore.Tools" => new("dotnet ef"),
        "Swashbuckle.AspNetCore.Cli" => new("the Swashbuckle CLI"),
        "NSwag.AspNetCore.Launcher" => new("NSwag"),
        _ => null,
    };

    /// <summary>Replaces all settings but the listed types, because a build machine may lack certificates and secrets.</summary>
    public static Config Replace(Config hocon) => $$"""
        raft {
          client-only = on
          servers = [{ id = none, address = "akka.tcp://raft@127.0.0.1:1" }]
          types = [{{string.Join(", ", hocon.GetStringList("raft.types", []).Select(Quote))}}]
          object-formats = [{{string.Join(", ", hocon.GetStringList("raft.object-formats", []).Select(Quote))}}]
        }
        akka.actor.provider = local
        {{ListeningAddress.Tcp}}.hostname = 127.0.0.1
        """;

    /// <summary>
    /// Starts an actor for each group that says why it has no server. Clients retry until their timeout, because a request that
    /// failed at once would end a background service, and the host with it, before the tool has finished.
    /// </summary>
    public Dictionary<string, IActorRef> StartStandIns(ActorSystem system, IEnumerable<string> groups)
    {
        Logging.GetLogger(system, typeof(DesignTimeTool)).Warning("Started no Raft server, because this process is {Tool}", Name);
        var failure = new Unavailable($"this process is {Name}, in which no server runs");
        var props = Props.Create(() => new StandIn(failure));
        return groups.ToDictionary(static group => group, group => system.ActorOf(props, ServerPath.NameOf(group)));
    }

    private sealed class StandIn(Unavailable failure) : UntypedActor
    {
        protected override void OnReceive(object message) => Sender.Tell(failure);
    }
}
