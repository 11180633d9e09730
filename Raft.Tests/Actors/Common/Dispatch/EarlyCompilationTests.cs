using Akka.Event;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.Node;
using Raft.Actors.Node.Consensus.Elections;
using Raft.Actors.Node.Consensus.Leader;
using Raft.Actors.Replication;
using Raft.Actors.StateMachine.Proposing;
using Raft.Actors.Storage.Log;
using Raft.Actors.Transport.Peers;
using Raft.Tables.Outbox;
using Raft.Tables.Serving;
using Raft.Tables.Tables;
using Raft.Tables.Timers;
using Raft.Tables.Transactions;

namespace Raft.Tests.Actors.Common.Dispatch;

public sealed class EarlyCompilationTests
{
    [Fact]
    public void All_selected_methods_are_compiled_without_failures()
    {
        var log = new CountingLogger();

        Assert.InRange(EarlyCompilation.Compile(log), 5_000, 50_000);
        Assert.Equal(0, log.Count);
    }

    // The compiler and refactoring tools follow these types to another namespace or assembly, but not EarlyCompilation's names.
    [Fact]
    public void Code_of_a_new_leader_is_compiled_first()
    {
        Type[] steps =
        [
            typeof(Ballot), typeof(LeaderRole), typeof(AdmissionController), typeof(ReplicatorActor), typeof(HeartbeatActor),
            typeof(Commitment), typeof(TransactionChain), typeof(Evaluator), typeof(CommandRun), typeof(Transaction),
            typeof(TimerClaims), typeof(OutboxRelay),
        ];

        AssertSelects(steps, EarlyCompilation.LeaderNamespaces, [.. EarlyCompilation.FindLeaderTypes()]);
    }

    [Fact]
    public void Code_that_detects_a_lost_leader_is_compiled_later()
    {
        Type[] steps = [typeof(PeerWatch), typeof(RaftNode), typeof(RequestVote), typeof(JournalQueue), typeof(NotLeader)];

        AssertSelects(steps, EarlyCompilation.OtherNamespaces, [.. EarlyCompilation.FindOtherTypes()]);
    }

    private static void AssertSelects(Type[] steps, string[] namespaces, List<Type> selected)
    {
        Assert.Empty(steps.Except(selected));
        Assert.All(
            namespaces, name => Assert.Contains(selected, type => type.Namespace!.StartsWith(name, StringComparison.Ordinal)));
    }

    private sealed class CountingLogger() : LoggingAdapterBase(DefaultLogMessageFormatter.Instance)
    {
        public int Count { get; private set; }

        public override bool IsDebugEnabled => true;

        public override bool IsInfoEnabled => true;

        public override bool IsWarningEnabled => true;

        public override bool IsErrorEnabled => true;

        protected override void NotifyLog(LogLevel logLevel, object message, Exception? cause = null) => Count++;
    }
}
