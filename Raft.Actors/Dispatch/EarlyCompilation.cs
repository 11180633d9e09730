using System.Reflection;
using System.Runtime.CompilerServices;
using Akka.Event;

namespace Raft.Actors.Dispatch;

/// <summary>
/// Compiles the code of elections and of broken connections while there is time. Otherwise .NET compiles some 500 methods when a
/// process loses its first leader, and the election waits for that.
/// </summary>
internal static class EarlyCompilation
{
    private const BindingFlags Own = BindingFlags.DeclaredOnly
        | BindingFlags.Instance | BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic;

    /// <summary>
    /// A server that starts has enough to do, and one that lives shorter than this needs none of it. On two cores, a second of
    /// each start would be felt wherever servers come and go.
    /// </summary>
    private static readonly TimeSpan Delay = TimeSpan.FromSeconds(5);

    private static readonly string[] Namespaces =
    [
        "Raft.Actors.Elections", "Raft.Actors.Log", "Raft.Actors.Model", "Raft.Actors.Node", "Raft.Actors.Protocol",
        "Raft.Actors.Remoting", "Raft.Actors.Replication", "Raft.Actors.Serialization",
        "Akka.Actor", "Akka.Dispatch", "Akka.Event", "Akka.Remote",
    ];

    /// <summary>The methods that the compiler adds to each record, and elections do not call.</summary>
    private static readonly HashSet<string> Unused =
        ["ToString", "PrintMembers", "Equals", "GetHashCode", "op_Equality", "op_Inequality"];

    private static int _hasBegun;

    /// <summary>
    /// Begins five seconds after the first group of this process has started, on a thread of its own, and takes about a second of
    /// processor time. Later calls do nothing.
    /// </summary>
    public static void Begin(ActorSystem system)
    {
        if (Interlocked.Exchange(ref _hasBegun, 1) == 0)
        {
            var log = system.Log;
            system.Scheduler.Advanced.ScheduleOnce(
                Delay, () => new Thread(() => Compile(log)) { IsBackground = true, Name = "raft-compilation" }.Start());
        }
    }

    /// <summary>Compiles now, and returns the number of methods.</summary>
    internal static int Compile(ILoggingAdapter log)
    {
        Type[] oneOfEachAssembly = [typeof(EarlyCompilation), typeof(Akka.Remote.RemoteActorRef), typeof(IActorRef)];
        var methods = oneOfEachAssembly
            .SelectMany(static type => type.Assembly.GetTypes())
            .Where(IsUsed)
            .SelectMany(static type => type.GetMembers(Own))
            .OfType<MethodBase>()
            .Where(static method => !method.IsAbstract && !method.ContainsGenericParameters && !Unused.Contains(method.Name));
        var compiled = 0;
        foreach (var method in methods)
        {
            try
            {
                RuntimeHelpers.PrepareMethod(method.MethodHandle);
                compiled++;
            }
            catch (Exception refused)
            {
                // .NET compiles it when it is called, and then says what is wrong.
                log.Debug("{0}.{1} was not compiled early: {2}", method.DeclaringType, method.Name, refused.Message);
            }
        }

        return compiled;
    }

    private static bool IsUsed(Type type) =>
        !type.ContainsGenericParameters
        && !type.IsInterface
        && !type.IsSubclassOf(typeof(Delegate))
        && type.Namespace is { } own
        && Array.Exists(Namespaces, used => own.StartsWith(used, StringComparison.Ordinal));
}
